// A shell beside the live tree. The browser's Python runs each command on the real server
// (consensus_lab/zookeeper/teaching/tree_shell.py); this shows the tree, and lights up the fields of Stat that have changed.
(function (lab) {
  "use strict";

  const COLUMNS = 2; // a command changes a node and its parent
  const LINE_BREAK = /[\r\n]+/;

  class TreeShell extends HTMLElement {
    suggestion = ""; // what an empty line runs
    suggestions = []; // the commands of a step, of which `followed` are done

    connectedCallback() {
      this.output = lab.focusable("shell-output");
      this.output.setAttribute("role", "log");
      this.output.setAttribute("aria-label", lab.tr("Shell output"));
      this.input = Object.assign(lab.element("input", ""), { placeholder: "create /app hello", spellcheck: false, autocomplete: "off", maxLength: 500 });
      this.input.setAttribute("aria-label", lab.tr("Shell command"));
      this.input.setAttribute("autocapitalize", "off");
      const form = lab.element("form", ""), terminal = lab.element("div", "shell-terminal"), state = lab.element("div", "shell-state");
      form.append(this.input, lab.element("button", "", lab.tr("Run it")), lab.action("", lab.tr("Start again"), () => this.begin()));
      terminal.append(this.output, form);
      state.append(this.tree = lab.element("div", "shell-tree"), this.stat = lab.element("div", "shell-stat"));
      this.replaceChildren(terminal, state);
      form.onsubmit = (event) => { event.preventDefault(); this.enter([this.input.value || this.suggestion]); };
      this.input.onfocus = () => lab.mayPrefetch() && lab.python.start().catch(() => {}); // a failure is reported with the first command
      this.input.onkeydown = (event) => this.recall(event);
      this.input.onpaste = (event) => this.paste(event);
      this.turn = Promise.resolve();
      this.begin();
    }

    begin() {
      Object.assign(this, { lines: [], place: 0, followed: 0, wall: Date.now() });
      this.output.replaceChildren(lab.element("div", "shell-note", lab.tr("Type a command, or paste several. help lists them.")));
      this.show({ nodes: { "/": { data: "", kind: "", stat: {} } } }, []);
      if (!lab.mayPrefetch()) this.print("shell-note", lab.tr("Runs the simulator in your browser. The first use downloads 7 MB."));
      this.dispatchEvent(new Event("changed"));
    }

    suggest(line) {
      this.suggestion = line;
      this.input.placeholder = line;
    }

    recall(event) {
      const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
      if (!step) return;
      event.preventDefault();
      this.place = Math.min(Math.max(this.place + step, 0), this.lines.length);
      this.input.value = this.lines[this.place] ?? "";
    }

    paste(event) {
      const text = event.clipboardData.getData("text");
      if (!LINE_BREAK.test(text.trim())) return;
      event.preventDefault();
      const { value, selectionStart, selectionEnd } = this.input;
      const whole = value.slice(0, selectionStart) + text + value.slice(selectionEnd);
      this.enter(whole.split(LINE_BREAK));
    }

    enter(lines) {
      this.input.value = "";
      for (const line of lines.filter((each) => each.trim())) {
        this.suggest(""); // until this line has run
        this.turn = this.turn.then(() => this.run(line));
      }
    }

    async run(line) {
      const { lines, wall } = this;
      this.print("shell-command", `> ${line}`);
      const waiting = this.print("shell-note", lab.tr("The server is starting …"));
      waiting.hidden = lines.length > 0;
      const explain = ({ detail: { sentence } }) => { if (waiting.textContent !== sentence) waiting.textContent = sentence; };
      addEventListener("python-arriving", explain);
      try {
        const answer = await lab.python.ask({ ask: "shell", lines: [...lines, line], wall, suggestions: this.suggestions });
        if (lines !== this.lines) return; // the reader has started again
        this.place = lines.push(line);
        this.followed = answer.followed;
        for (const output of answer.said) this.print(answer.refused ? "shell-refused" : "", output);
        this.show(answer, line.split(/\s+/));
      } catch (error) {
        this.print("shell-refused", error.message);
      } finally {
        removeEventListener("python-arriving", explain);
        waiting.remove();
        this.dataset.commands = this.lines.length;
        this.dispatchEvent(new Event("changed"));
      }
    }

    print(className, text) {
      const line = this.output.appendChild(lab.element("div", className, text));
      this.output.scrollTop = this.output.scrollHeight;
      return line;
    }

    // The Stat of the nodes that have changed; if none has, of the node that the command names or the reader clicks.
    show(answer, named, only) {
      const { nodes, before = nodes } = answer, paths = Object.keys(nodes);
      const differs = (path, field) => nodes[path].stat[field] !== before[path]?.stat[field];
      const changed = paths.filter((path) => Object.keys(nodes[path].stat).some((field) => differs(path, field)));
      const chosen = only ?? (changed.length ? changed.slice(-COLUMNS) : paths.filter((path) => named.includes(path)).slice(0, 1));
      this.tree.replaceChildren(...paths.map((path) => {
        const row = lab.element("div", ""), { data, kind } = nodes[path];
        const name = lab.action(changed.includes(path) ? "shell-lit" : "", path.split("/").pop() || "/", () => this.show(answer, named, [path]));
        name.setAttribute("aria-label", path);
        row.style.paddingLeft = `${path === "/" ? 0 : path.split("/").length - 1}em`;
        row.append(name, ` ${data} `, lab.element("i", "", kind));
        return row;
      }));
      this.stat.replaceChildren(this.table(chosen.filter((path) => nodes[path].stat.czxid), nodes, differs));
    }

    table(paths, nodes, differs) {
      if (!paths.length) return lab.element("div", "shell-note", lab.tr("The fields of Stat that a command changes light up here."));
      const table = lab.element("table", "shell-fields");
      table.insertRow().append(...["Stat", ...paths].map((head) => lab.element("th", "", head)));
      for (const field of Object.keys(nodes[paths[0]].stat)) {
        const cells = paths.map((path) => {
          const cell = lab.element("td", "");
          cell.append(lab.element(differs(path, field) ? "mark" : "span", "", nodes[path].stat[field]));
          return cell;
        });
        table.insertRow().append(lab.element("th", "", field), ...cells);
      }
      return table;
    }
  }

  customElements.define("tree-shell", TreeShell);
})(window.ConsensusLab = window.ConsensusLab || {});
