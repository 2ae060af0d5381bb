<question type="category"><category><text>$$course$$/top/$category</text></category></question>
<question type="$kind">
  <name><text>$name</text></name>
  <questiontext format="html"><text>$statement</text></questiontext>
  <generalfeedback format="html"><text>$reason</text></generalfeedback>
  <defaultgrade>1</defaultgrade>
  <single>$single</single>
  <shuffleanswers>0</shuffleanswers>
  <answernumbering>none</answernumbering>
  <usecase>0</usecase>
  $answers
</question>
