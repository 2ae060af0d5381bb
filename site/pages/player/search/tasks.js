// Recognizes a query that asks how to do something that a manual explains, in any order of words and in either language.
// Counting words cannot do that: the pages for teachers say "homework" most often, and every chapter says "server".
(function (search) {
  "use strict";

  /** Each of these names stands for any of its words. */
  const WORDS = {
    handIn: "hand in, submit, submission, turn in, upload, 交, 上交, 提交, 递交, 上传, pack, 打包, 发给, 交给",
    work: `homework, assignment, work, answer, exercise, lab, lesson, code, project, progress,
      作业, 实验, 练习, 习题, 道题, 题目, 答案, 代码, 项目, 进度`,
    homework: "homework, assignment, lab, 作业, 实验",
    start: "start, start up, run, launch, set up, spin up, bring up, 启动, 运行, 开启, 打开, 开, 跑, 起, 搭建, 搭, 部署",
    stop: "stop, shut down, quit, 停止, 停, 停掉, 关闭, 关, 关掉, 退出",
    connect: "connect, 连接, 连, 连上",
    server: "server, ZooKeeper, ZK, ZooKeeper server, ZooKeeper node, 服务器, 服务端, ZooKeeper 服务器, ZooKeeper 节点, ZooKeeper 服务",
    cluster: "cluster, ensemble, ZooKeeper cluster, ZooKeeper ensemble, 集群, ZooKeeper 集群, ZK 集群",
    save: "save, store, keep, export, import, back up, 保存, 存, 导出, 导入, 备份",
    backUp: "back up, backup, restore, 备份, 还原",
    see: "see, show, get, view, open, find, 看, 查看, 显示, 打开, 获得, 找, 找到",
    check: "test, check, run, grade, 测试, 检查, 运行, 跑, 验证",
    again: "start over, reset, redo, 重做, 重置, 重来, 重新开始, 重新做",
    grade: "grade, mark, 批改, 改, 评分, 打分, 判分",
    offline: "offline, without internet, without a network, 离线, 脱机, 断网, 没有网, 没网, 没有网络, 没网络, 不联网",
  };
  const HANDING_IN = ["in-the-terminal.html#hand-in", "in-the-browser.html#keep-your-work"];
  const DOING_A_STEP = ["in-the-browser.html#steps-in-a-chapter", "in-the-terminal.html#the-steps"];
  const GRADING = ["teaching.html#grade", "grading.html#grading-a-class"];
  const HELP = ["in-the-browser.html#write-and-run", ...DOING_A_STEP];
  const OFFLINE = ["install.html", "in-the-browser.html#write-and-run"];
  const KEEPING_WORK = ["in-the-browser.html#keep-your-work"];
  const ONE_SERVER = ["zookeeper.html#a-single-server"];

  /** @type {[string[], string[]][]} A query needs one entry from each list of words. The sections that answer it follow. */
  const TASKS = [
    [[WORDS.handIn, WORDS.work], HANDING_IN],
    [["hand in, turn in, 上交"], HANDING_IN],
    [[WORDS.save, WORDS.work], KEEPING_WORK],
    [[WORDS.offline], OFFLINE],
    [[WORDS.check, `${WORDS.work}, rule, 规则`], DOING_A_STEP],
    [[WORDS.again, `${WORDS.work}, rule, 规则`], DOING_A_STEP],
    [["start", WORDS.work, "over"], DOING_A_STEP],
    [[WORDS.see, "hint, solution, 提示, 答案, 参考答案, 解答"], HELP],
    [["count, calculate, compute, 算, 计算", "points, score, 分, 分数, 得分, 成绩"], ["grading.html#how-points-are-counted"]],
    [[WORDS.grade, "class, students, homework, assignment, submission, 作业, 全班, 学生, 学生作业, 学生的作业, 全班作业"], GRADING],
    [["批改, 打分"], GRADING],
    [[WORDS.start, WORDS.server], ONE_SERVER],
    [[WORDS.stop, WORDS.server], ONE_SERVER],
    [[WORDS.connect, WORDS.server], ONE_SERVER],
    [[WORDS.backUp, `data, 数据, ${WORDS.server}`], ["zookeeper.html#back-up-and-restore"]],
    [[WORDS.start, WORDS.cluster], ["ensemble.html#start-an-ensemble", "ensemble.html#watch-an-ensemble-at-work"]],
    [[`use, 使用, 用, ${WORDS.start}`, "model checker, 模型检查器, 模型检测器"], ["checking.html#run-a-search"]],
  ];

  /** @type {typeof TASKS} No question about a protocol has these words, so a query may have any others besides them. */
  const UNMISTAKABLE_TASKS = [
    [[WORDS.handIn, WORDS.homework], HANDING_IN],
    [[WORDS.offline, `${WORDS.homework}, course, lesson, exercise, site, 课程, 练习, 网站`], OFFLINE],
    [["my progress, 进度", "lose, disappear, 丢, 没了, 不见"], KEEPING_WORK],
    [["a hint, any hint, 有提示, 没有提示, 参考答案"], HELP],
  ];
  /** Whoever mentions the students is a teacher, who needs other pages. */
  const OF_A_TEACHER = "student, class, Moodle, Canvas, Gradescope, 学生, 全班";

  /**
   * The only other words that a query for one of `TASKS` may have. These are fewer than the stop words, because "why does a server
   * stop" and "what happens when a server starts" ask about the protocols.
   */
  const ASKING = `
    how, where, do, does, can, should, is, are, I, we, you, my, our, own, a, an, the, this, to, it, of, for, on, in, with, from,
    want, need, please, use, work, teacher, course, site, browser, terminal, local, locally, computer, three, five, node,
    怎么, 怎样, 如何, 咋, 怎么样, 怎么办, 哪里, 哪儿, 哪, 在, 到, 去, 我, 我们, 的, 自己, 要, 想, 该, 应该, 才, 能, 可以, 请问, 吗, 呢,
    啊, 是, 了, 把, 将, 给, 一下, 起来, 一个, 一台, 一, 这, 个, 用, 使用, 进行, 学习, 写, 做, 完, 好, 有, 方法, 步骤, 老师, 课程, 网站, 浏览器, 终端,
    本地, 电脑, 里, 上, 中, 不会, 三, 五, 台, 节点`;

  /** The longest come first. @param {string} list */
  function phrasesIn(list) {
    /** @type {string[]} */
    const phrases = list.split(",").map((entry) => search.phraseIn(entry));
    return phrases.toSorted((one, other) => other.length - one.length);
  }

  const asking = phrasesIn(ASKING);
  const ofATeacher = phrasesIn(OF_A_TEACHER);
  const [tasks, unmistakableTasks] = [TASKS, UNMISTAKABLE_TASKS].map((table) => {
    return table.map(([lists, locations]) => ({ parts: lists.map(phrasesIn), locations }));
  });

  /** @param {string} phrase @param {string[]} unwanted */
  function without(phrase, unwanted) {
    let rest = phrase;
    for (const other of unwanted) {
      while (rest.includes(other)) rest = rest.replace(other, " ");
    }
    return rest;
  }

  /**
   * Whether a phrase has one entry of each part, and otherwise only words that ask.
   * @param {string} phrase @param {string[][]} parts
   * @returns {boolean}
   */
  function consistsOf(phrase, [part, ...otherParts]) {
    if (part) return part.some((entry) => phrase.includes(entry) && consistsOf(phrase.replace(entry, " "), otherParts));
    return !without(phrase, asking).trim();
  }

  /**
   * Return the locations of the sections that explain the task that a query asks about, if it does.
   * @param {string} text
   * @param {string[]} terms Those of the chapters, as phrases. A word inside one, such as 提交 in 二阶段提交, names no task.
   * @returns {string[]}
   */
  function sectionsForTask(text, terms) {
    const phrase = search.phraseIn(text);
    const task = tasks.find(({ parts }) => consistsOf(phrase, parts));
    if (task) return task.locations;
    const rest = without(phrase, terms);
    const hasOneOf = (/** @type {string[]} */ entries) => entries.some((entry) => rest.includes(entry));
    if (hasOneOf(ofATeacher)) return [];
    return unmistakableTasks.find(({ parts }) => parts.every(hasOneOf))?.locations ?? [];
  }

  Object.assign(search, { tasks: [...tasks, ...unmistakableTasks], sectionsForTask });
})(ConsensusLab.search);
