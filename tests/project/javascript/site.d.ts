// What the site's scripts share. The older ones have no types, so nothing is known about the members.
declare var ConsensusLab: any;
declare var CodeMirror: any;

/** Replaces the characters from `from` up to `to`. */
type TextChange = { from: number; to: number; insert: string };
/** For each class, the type or the parameters of each of its members. */
type Members = Record<string, Record<string, string>>;

/** What shows the text of a <code-editor>. player/code/rich.js and player/code/plain.js implement it. */
interface TextField {
  /** Shows another text, and forgets the history of changes. */
  open(text: string): void;
  /** Changes the text. The selection stays with the characters that it had. */
  replace(change: TextChange): void;
  select(from: number, to: number): void;
  focus(): void;
  showCursor(): void;
  scrollToTop(position: number): void;
  /** Marks a line as wrong until the next change, and scrolls to it. The first line has the number 1. */
  markLine(number: number | null): void;
  /** Marks the lines of a Python class, wherever they move. */
  markClass(name: string): void;
}

/** What a field gets from its <code-editor>. */
interface TextFieldHost {
  parent: HTMLElement;
  label: string;
  members(): Members;
  /** One level of indentation, while the field has this text. */
  indentFor(text: string): string;
  /** To be called with the new text after the reader has changed it. */
  changed(text: string): void;
  run(): void;
}
