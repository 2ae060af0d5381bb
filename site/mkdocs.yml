# Everything a page needs is in the site itself: no font, script, picture or count comes from elsewhere.
site_name: consensus_lab
site_description: Consensus protocols to read, step, break and run
docs_dir: pages
use_directory_urls: false # so that the pages also open as files
theme:
  name: material
  custom_dir: theme # the logo, and what is said where there is no page
  font: false
  favicon: assets/favicon.svg
  features: [navigation.tabs, navigation.tabs.sticky, navigation.sections, navigation.footer, search.suggest, toc.follow, content.code.copy, content.tabs.link]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: custom
      accent: custom
      toggle: {icon: material/weather-night, name: Switch to the dark palette}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: custom
      accent: custom
      toggle: {icon: material/weather-sunny, name: Switch to the light palette}
hooks: [hooks.py] # our plugin, which adds the figures, lessons, lectures, Python and the Chinese edition
plugins: [search, offline] # the index as a script too, for pages opened as files
extra:
  generator: false
  polyfills: [player/iframe-worker.js, player/search-later.js, player/search/entry.js]
  alternate: # from the folder of this language to each
    - {name: English, link: "", lang: en}
    - {name: 中文, link: zh/, lang: zh}
  not_found: # the words of theme/404.html
    title: There is no such page
    reason: Its address is mistyped, or the page has been renamed.
    link: Go to the first page of the course
  bundles: # Each of these files is made by joining others, in this order. See consensus_lab/site/bundles.py.
    player/page.bundle.css: # for every page
      - player/look.css
      - player/page.css
      - player/player.css
      - player/laboratory.css
      - player/home.css
      - player/widget.css
      - player/practise.css
      - player/shell.css
      - player/offline.css
      - player/playground.css
      - player/slides.css
      - player/code.css
      - player/lesson/lesson.css
      - player/step/step.css
    player/page.bundle.js: # for every page
      - player/words.js
      - player/loading.js
      - player/access.js
      - player/keys.js
      - player/code/source.js
      - player/storage.js
      - player/lesson/passes.js
      - player/course.js
      - player/progress.js
      - player/story.js
      - player/geometry.js
      - player/diagram.js
      - player/nodes.js
      - player/blend.js
      - player/board.js
      - player/widget.js
      - player/steps.js
      - player/python.js
      - player/grader.js
      - player/menu.js
      - player/question.js
      - player/code.js
      - player/handles.js
      - player/actions.js
      - player/laboratory.js
      - player/legend.js
      - player/player.js
      - player/linked-run.js
      - player/links.js
      - player/playground.js
      - player/home.js
      - player/tour.js
      - player/paths.js
      - player/language.js
      - player/shell.js
      - player/practise.js
      - player/offline-copy.js
      - player/offline.js
      - player/lesson/entry.js
      - player/step/entry.js
    player/work.bundle.js: # for steps, and for a lesson's workbench
      - player/lesson/parts.js
      - player/lesson/work.js
      - player/lesson/marks.js
      - player/lesson/ancestry.js
      - player/lesson/files.js
      - player/lesson/handing-in.js
      - player/lesson/merging.js
      - player/lesson/importing.js
      - player/lesson/versions.js
      - player/lesson/drawing.js
      - player/lesson/clicks.js
      - player/lesson/own-runs.js
    player/step.bundle.js: # for steps
      - player/step/methods.js
      - player/step/desk.js
      - player/step/runs.js
      - player/step/shell.js
      - player/step/story.js
      - player/step/turn.js
      - player/step/report.js
      - player/step/writing.js
      - player/step/clicking.js
      - player/step/card.js
      - player/step/onward.js
      - player/step/ending.js
      - player/step/trial.js
      - player/step/system.js
      - player/step/contents.js
    player/workbench.bundle.js: # for a lesson's workbench
      - player/lesson/engine.js
      - player/lesson/task.js
      - player/lesson/verdict.js
      - player/lesson/share.js
      - player/lesson/layout.js
      - player/lesson/workbench.js
extra_css: [figures/board.css, player/page.bundle.css]
extra_javascript: [player/page.bundle.js] # a plain script, because modules do not load from files
markdown_extensions:
  - admonition
  - attr_list
  - md_in_html
  - tables
  - toc: {permalink: true, toc_depth: 3}
  - pymdownx.details
  - pymdownx.highlight: {anchor_linenums: false, line_spans: line, pygments_lang_class: true}
  - pymdownx.superfences
  - pymdownx.tabbed: {alternate_style: true}
  - def_list
validation: {nav: {omitted_files: warn, not_found: warn}, links: {not_found: warn, anchors: warn, unrecognized_links: warn}}
not_in_nav: | # old addresses, which only forward the reader
  using-zookeeper.md
  zab-specification.md
nav: # "Next" follows lessons/path.toml, and elsewhere this order. The build puts a lesson's page at each line LESSON, and all others at LESSONS.
  - Start:
      - Home: index.md
      - Getting started: getting-started.md
      - Installation: install.md
  - Build consensus:
      - Foundations:
          - Why distribution is hard: distribution.md
          - LESSON ping
          - Finding a bug: finding-a-bug.md
          - Time, order and replicas: time-and-order.md
          - Transactions and isolation: transactions.md
      - Atomic commit:
          - Two-phase commit: two-phase-commit.md
          - LESSON two-phase-commit
          - Three-phase commit: three-phase-commit.md
          - LESSON three-phase-commit
      - Agreement by majorities:
          - Paxos: paxos.md
          - LESSON paxos
          - Multi-Paxos: multi-paxos.md
          - LESSON multi-paxos
      - ZooKeeper's protocol:
          - Leader election: election.md
          - LESSON election
          - ZAB: zab.md
          - LESSON zab
          - LESSON ensemble
      - Raft:
          - Raft: raft.md
          - LESSON raft
      - Side by side:
          - ZAB, Multi-Paxos and Raft: side-by-side.md
          - Consistency models: consistency.md
      - Commit and consensus together:
          - Two-phase commit on replicated groups: replicated-commit.md
      - Projects:
          - LESSON commit
          - LESSON consensus
          - LESSONS
  - Use ZooKeeper:
      - The service:
          - What ZooKeeper is for: what-zookeeper-is-for.md
          - The tree: tree.md
          - LESSON znodes
          - Sessions: sessions.md
          - LESSON sessions
          - Watches: watches.md
          - LESSON watches
          - What it guarantees: guarantees.md
      - Recipes:
          - Configuration, names and groups: services.md
          - LESSON services
          - Locks and masters: locks.md
          - LESSON locks
          - LESSON cluster
          - Queues and barriers: queues-and-barriers.md
          - LESSON queues-and-barriers
          - In practice: in-practice.md
          - LESSON workers
      - Inside ZooKeeper:
          - Build the server: build-the-server.md
          - Inside the client: inside-the-client.md
          - LESSON client
          - On the wire: wire.md
          - Inside the server: zookeeper-inside.md
          - LESSON server
          - Disk and startup: disk.md
      - After both halves:
          - LESSON own-zookeeper
  - Playground: playground.md
  - Tools:
      - For learners:
          - Figures and their controls: figures.md
          - Lessons in the browser: in-the-browser.md
          - Lessons in the terminal: in-the-terminal.md
          - Debugging an exercise: debugging.md
          - The screen: screen.md
          - Commands: commands.md
          - Glossary: glossary.md
          - Reading list: reading.md
      - For your own experiments:
          - One fault, every protocol: contrast.md
          - Your own protocol: your-own-protocol.md
          - Checking a protocol: checking.md
          - Linearizability: linearizability.md
          - Many runs at once: sweep.md
          - Scenario files: scenario-files.md
          - The kernel: kernel.md
      - For contributors:
          - The public API: public-api.md
          - Beside TLA+: beside-tla.md
          - How the fuzzer finds bugs: fuzzer.md
          - Measurements: measurements.md
  - Teach:
      - Hand out and grade: teaching.md
      - Course plans: plans.md
      - Problem sheets: problems.md
      - Grading: grading.md
      - Moodle and Canvas: gradebooks.md
      - Publish this site: publishing.md
      - Your own lessons: own-lessons.md
      - Your own lectures: writing-lectures.md
      - Lectures:
          - Overview: lectures.md
  - ZooKeeper manual:
      - Running a server: zookeeper.md
      - Running an ensemble: ensemble.md
      - Operating an ensemble: operating.md
      - Server settings and limits: server-reference.md
      - Test your own program: testing.md
      - The test fixtures: fixtures.md
      - The client's API: client-api.md
      - Porting from kazoo: from-kazoo.md
      - Names in Apache's source: apache-names.md
