# What the book prints in addition to the site's own text, in English (en) and Chinese (zh).

# A title replaces that of a story or a widget. A chart, such as a history, has no title on the site, so it must have one
# here, under its page and its number among the charts of that page.
titles:
  raft/figure-7:
    en: A new leader finds six different logs (the paper's Figure 7)
    zh: 新 Leader 面对六份不同的日志（论文的图 7）
  raft/figure-8-without-rule:
    en: Counting copies of an old entry (the paper's Figure 8, without the commit rule)
    zh: Leader 统计旧条目的副本（论文的图 8，不守规则）
  raft/figure-8:
    en: An old entry reaches a majority (the Raft paper's Figure 8, with the commit rule)
    zh: 旧条目到达了多数派（Raft 论文的图 8，遵守规则）
  zookeeper/client-queues:
    en: A pending call and a queued call when the connection breaks
    zh: 连接断开时，已发出的调用和还在排队的调用
  zookeeper/bytes:
    en: The frames of a whole conversation
    zh: 一段完整对话中的各个帧
  isolation:
    en: The same report at two isolation levels
    zh: 同一份报表在两个隔离级别下
  which-events:
    en: Two kinds of watch during a disconnection
    zh: 断线期间的两种 Watcher
  consistency 1:
    en: A read sees a write that has completed
    zh: 读到了已完成的写入
  consistency 2:
    en: A read misses a write that has completed
    zh: 没有读到已完成的写入
  consistency 3:
    en: Each client misses the other client's write
    zh: 两个客户端都没有读到对方的写入
  consistency 4:
    en: C sees the answer but not the question
    zh: C 看到了回答，却没有看到问题
  consistency 5:
    en: A misses its own write, and B's reads go back in time
    zh: A 读不到自己的写入，B 读到的值倒退了
  sessions 1:
    en: The states of a client
    zh: 客户端的状态

# These widgets have too many columns for half of a page's width, so each of their positions gets a row of its own.
wide: [request-steps]

# Paper cannot move a widget, so the book prints the positions that the chapter discusses, two in a row. `at` has the
# English words for the value of each control. The caption says what the situation is, and the widget adds the outcome.
widgets:
  one-call:
    - at: [all goes well]
      en: The call succeeds.
      zh: 调用成功。
    - at: [no such seat]
      en: The seat does not exist.
      zh: 座位不存在。
    - at: [request lost]
      en: The request is lost.
      zh: 请求丢失。
    - at: [answer lost]
      en: The reply is lost.
      zh: 响应丢失。
    - at: [server crashes]
      en: The server crashes.
      zh: 服务器崩溃。
    - at: [request late]
      en: The request arrives late.
      zh: 请求迟到。
  isolation:
    - at: [read uncommitted, sums once]
      en: t2 adds up the accounts at the read uncommitted level.
      zh: t2 在未提交读级别汇总各账户。
    - at: [read committed, sums once]
      en: t2 adds up the accounts at the read committed level.
      zh: t2 在提交读级别汇总各账户。
  crash-in-two-phases:
    - at: [telling p1, it aborts]
      en: The coordinator crashes after telling only p1, and a participant in doubt aborts.
      zh: 协调者只通知了 p1 就崩溃，悬而未决的参与者自行中止。
    - at: [writing Commit, it asks its peer]
      en: The coordinator crashes after writing Commit, and a participant in doubt asks its peer.
      zh: 协调者写下 Commit 后崩溃，悬而未决的参与者询问同伴。
  crash-or-partition:
    - at: [writing PreCommit, it has crashed, elect a backup]
      en: The coordinator crashes after writing PreCommit, and the participants elect a backup.
      zh: 协调者写下 PreCommit 后崩溃，参与者选出后备协调者。
    - at: [writing PreCommit, it is cut off, elect a backup]
      en: The coordinator is partitioned away at the same point, and the participants elect a backup.
      zh: 协调者在同一时刻被隔开，参与者选出后备协调者。
  two-quorums:
    - at: [a1 a2 a3, a3 a4 a5]
      en: a1, a2 and a3 have voted for blue, and p3 has promises from a3, a4 and a5.
      zh: a1、a2、a3 给 blue 投了票，p3 得到 a3、a4、a5 的承诺。
    - at: [a1 a2 a3, only a4 a5]
      en: The votes are the same, but p3 has promises only from a4 and a5.
      zh: 投票相同，但 p3 只得到 a4、a5 的承诺。
  log-hole:
    - at: [leaves it, "2"]
      en: The command in slot 2 is lost, and the leader leaves the hole.
      zh: 槽位 2 的命令丢失，Leader 留着空洞不管。
    - at: [closes the gap, "2"]
      en: The leader closes the same hole by shifting the later commands down.
      zh: Leader 把后面的命令前移，补上同一个空洞。
  who-wins:
    - at: [id, "epoch 2, up to 1.2", "epoch 1, up to 1.1"]
      en: Votes are compared by id alone, and the log of n3 ends at 1.1.
      zh: 选票只比 id，n3 的日志止于 1.1。
    - at: ["zxid, id", "epoch 2, up to 1.2", "epoch 1, up to 1.3"]
      en: Votes are compared by zxid and then by id, and the log of n3 ends at 1.3.
      zh: 选票先比 zxid 再比 id，n3 的日志止于 1.3。
  commit-rule:
    - at: [one disk, "n3 answers, then crashes"]
      en: The leader n3 waits for only one disk, replies, and then crashes.
      zh: Leader n3 只等一块磁盘，响应之后崩溃。
    - at: [all three disks, n1 is down]
      en: The leader waits for all three disks while n1 is down.
      zh: Leader 要等全部三块磁盘，而 n1 已宕机。
  catch-up:
    - at: [only adds, "1.4"]
      en: The leader only adds entries, and the follower's log ends at 1.4.
      zh: Leader 只补不删，Follower 的日志止于 1.4。
    - at: [only adds, "1.7"]
      en: The leader only adds entries, and the follower's log ends at 1.7.
      zh: Leader 只补不删，Follower 的日志止于 1.7。
  raft-append:
    - at: [that a previous entry exists, an entry of term 2]
      en: s2 has an entry from term 2 at index 2, and checks only that this index is filled.
      zh: s2 的索引 2 上是任期 2 的条目，它只检查这个位置有没有条目。
    - at: [that entry's term as well, an entry of term 2]
      en: s2 starts with the same log, but also checks the term of that entry.
      zh: s2 起初的日志相同，但它还检查这个条目的任期。
  raft-vote:
    - at: [nothing, "0"]
      en: Voters do not compare logs at all.
      zh: 投票者完全不比较日志。
    - at: [lengths, "2"]
      en: Voters compare the lengths of logs, and s1 accepted two commands while it was partitioned.
      zh: 投票者比较日志的长度，而 s1 被隔离期间收过两条命令。
  figure-eight:
    - at: ["3"]
      en: After step 3.
      zh: 第 3 步之后。
    - at: ["4"]
      en: After step 4.
      zh: 第 4 步之后。
  takeover:
    - at: [persistent, c1, 16 s]
      en: /master is persistent, and c1 crashed 16 seconds ago.
      zh: /master 是持久节点，c1 已崩溃 16 秒。
    - at: [ephemeral, c1, 16 s]
      en: /master is ephemeral, and c1 crashed 16 seconds ago.
      zh: /master 是临时节点，c1 已崩溃 16 秒。
  servers-down:
    - at: ["4", "2"]
      en: Two of four voters are down.
      zh: 四台有投票权的服务器停了两台。
    - at: ["5", "2"]
      en: Two of five voters are down.
      zh: 五台有投票权的服务器停了两台。
  outage:
    - at: [network cut, 8 s]
      en: The network is cut for 8 seconds.
      zh: 断网 8 秒。
    - at: [network cut, 12 s]
      en: The network is cut for 12 seconds.
      zh: 断网 12 秒。
    - at: [client paused, 12 s]
      en: The client is paused for 12 seconds.
      zh: 客户端暂停 12 秒。
    - at: [server down, 12 s]
      en: The server is down for 12 seconds.
      zh: 服务器宕机 12 秒。
  keeper-states:
    - at: [comes back in time, is written by another client]
      en: Another client writes /a while the watching client is away. It reconnects in time, and only then is notified.
      zh: 客户端断线期间别人写了 /a。它及时重连，此后才得到通知。
    - at: [comes back too late, is written by another client]
      en: The same write happens, but the watching client reconnects too late.
      zh: 同样的写入，但客户端重连得太晚。
  which-events:
    - at: [getData /a, writes /a twice, disconnected]
      en: c1 has watched /a with getData, and c2 writes /a twice while c1 is disconnected. The event comes on reconnecting.
      zh: c1 用 getData 监听 /a，它断线期间 c2 写了两次 /a。事件在重连时才到来。
    - at: [persistent on /a, writes /a twice, disconnected]
      en: The same happens while c1 has a persistent watch on /a.
      zh: 情形相同，但 c1 在 /a 上注册的是持久 Watcher。
  late-server:
    - at: [two writes behind, nothing special]
      en: B's server is two writes behind, and B simply reads.
      zh: B 的服务器落后两次写，B 直接读。
    - at: [two writes behind, a read at n2]
      en: B's server is two writes behind, but B has already read from n2.
      zh: B 的服务器落后两次写，但 B 已经在 n2 上读过。
    - at: ["an old leader, cut off", sync]
      en: B's server is an old leader that is partitioned away, and B calls sync first.
      zh: B 的服务器是被隔开的旧 Leader，B 先调用 sync。
    - at: ["an old leader, cut off", a write]
      en: B's server is the old leader, and B sends a write first.
      zh: B 的服务器是那个旧 Leader，B 先发一次写。
  torn-configuration:
    - at: [two writes, between its reads]
      en: c1 publishes with two writes, between the two reads of c2.
      zh: c1 在 c2 的两次读之间用两次写发布。
    - at: [one transaction, between its reads]
      en: c1 publishes with one transaction at the same moment, and the result is the same.
      zh: c1 在同一时刻用一个事务发布，结果相同。
  lock-line:
    - at: ["0", the node before its own, only read, releases the lock]
      en: c2, c3 and c5 only want to read, and no node has been deleted yet.
      zh: c2、c3、c5 只想读，还没有节点被删除。
    - at: ["1", the node before its own, only read, releases the lock]
      en: The same line after c1 has released the lock.
      zh: 同一支队伍，c1 已释放锁。
  consumer-crash:
    - at: [delete it, never, after 15 s]
      en: c1 takes the element by deleting it, and does not crash.
      zh: c1 以删除的方式取走元素，没有崩溃。
    - at: [delete it, before it sends, after 15 s]
      en: c1 deletes the element, and crashes before it sends the bill.
      zh: c1 删除了元素，还没寄出账单就崩溃了。
  still-listed:
    - at: [never, 8 s]
      en: The program never starts a new session, and the outage lasts 8 seconds.
      zh: 程序从不新建会话，断网 8 秒。
    - at: [never, 12 s]
      en: The program never starts a new session, and the outage lasts 12 seconds.
      zh: 程序从不新建会话，断网 12 秒。
    - at: [on disconnect, 8 s]
      en: It starts a new session when it is disconnected, and the outage lasts 8 seconds.
      zh: 程序一断线就新建会话，断网 8 秒。
    - at: [after expiry, 12 s]
      en: It starts a new session after the old one has expired, and the outage lasts 12 seconds.
      zh: 程序在会话过期之后才新建会话，断网 12 秒。
  session-start:
    - at: ["6"]
      en: After step 6.
      zh: 第 6 步之后。
    - at: ["16"]
      en: After step 16, the last one.
      zh: 第 16 步（最后一步）之后。
  host-ring:
    - at: ["2", A, C]
      en: The client has lost A and can reach only C.
      zh: 客户端与 A 断开，只能连上 C。
    - at: ["3", A, no server]
      en: The client has lost A and can reach no server.
      zh: 客户端与 A 断开，哪台服务器都连不上。
  stream-cuts:
    - at: ["29"]
      en: The first 29 bytes have arrived.
      zh: 前 29 个字节已到达。
    - at: ["41"]
      en: All 41 bytes have arrived.
      zh: 全部 41 个字节已到达。
  request-bytes:
    - at: [getData, /a, to the server]
      en: The request getData for /a.
      zh: 对 /a 的 getData 请求。
    - at: [getData, /é, to the server]
      en: The request getData for /é.
      zh: 对 /é 的 getData 请求。
    - at: [getData, /a, to the client]
      en: The reply to getData for /a.
      zh: 对 /a 的 getData 的响应。
    - at: [setData, /a, to the client]
      en: The reply to setData for /a.
      zh: 对 /a 的 setData 的响应。
  special-frames:
    - at: [first handshake]
      en: The client's first handshake.
      zh: 客户端的第一次握手。
    - at: [session granted]
      en: The server's reply, which grants a session.
      zh: 服务器的响应：会话已建立。
    - at: [ping]
      en: A ping.
      zh: 一次 ping。
    - at: [watch event]
      en: A watch event.
      zh: 一个 Watcher 事件。
  ensemble-chain:
    - at: ["3"]
      en: After step 3.
      zh: 第 3 步之后。
    - at: ["4"]
      en: After step 4.
      zh: 第 4 步之后。
    - at: ["5"]
      en: After step 5.
      zh: 第 5 步之后。
    - at: ["6"]
      en: After step 6.
      zh: 第 6 步之后。
  request-steps:
    - at: ["15"]
      en: Step 15, in which the write is committed.
      zh: 第 15 步，写入在这一步提交。
    - at: ["25"]
      en: Step 25, after the reply (step 21) and the watch event (step 24).
      zh: 第 25 步，响应（第 21 步）和 Watcher 事件（第 24 步）都已发出。
  session-ids:
    - at: ["2", as in the example, "1"]
      en: The first session of server 2.
      zh: 服务器 2 的第一个会话。
    - at: ["3", a minute later, "3"]
      en: The third session of server 3, which started a minute later.
      zh: 服务器 3 的第三个会话，这台服务器晚一分钟启动。
  tables:
    - at: [create -e /a/c]
      en: After a session has created /a, /a/b and the ephemeral node /a/c.
      zh: 会话创建了 /a、/a/b 和临时节点 /a/c 之后。
    - at: [closeSession]
      en: After that session has been closed.
      zh: 这个会话关闭之后。
  log-bytes:
    - at: [3 setData]
      en: The third entry, which records a setData.
      zh: 第三条记录：一次 setData。
    - at: [4 error]
      en: The fourth entry, which records an error.
      zh: 第四条记录：一个错误。
  preallocation:
    - at: [0 KiB]
      en: Without preallocation.
      zh: 不预分配。
    - at: [64 KiB]
      en: With preallocation in steps of 64 KiB.
      zh: 以 64 KiB 为步长预分配。
  fuzzy-snapshot:
    - at: [snapshot only]
      en: The snapshot by itself.
      zh: 只有快照。
    - at: [zxid 6]
      en: The snapshot after the log has been replayed up to zxid 6.
      zh: 在快照上把日志重放到 zxid 6 之后。
  pull-the-plug:
    - at: ["8", half written, intact]
      en: The power fails while write 8 is only half written.
      zh: 第 8 次写只写了一半时断电。
    - at: ["9", already answered, damaged]
      en: The power fails after write 9 was acknowledged but before snapshot.9 is taken, and snapshot.6 is damaged.
      zh: 第 9 次写已响应、snapshot.9 还没做时断电，snapshot.6 也损坏了。
  purging:
    - at: ["3", intact]
      en: snapRetainCount is 3, and the newest snapshot is intact.
      zh: snapRetainCount 为 3，最新的快照完好。
    - at: ["3", half written]
      en: snapRetainCount is 3, and the newest snapshot is only half written.
      zh: snapRetainCount 为 3，最新的快照只写了一半。
  lone-start:
    - at: [open the port, has old files]
      en: A server with existing data has just opened its port.
      zh: 带着原有数据的服务器刚打开端口。
    - at: [recover the data, has lost its snapshots]
      en: A server tries to recover from a folder that has lost its snapshots.
      zh: 服务器试图从丢了快照的目录恢复。
  member-start:
    - at: [recover the data, "1"]
      en: n1 has recovered its data, and one other server is up.
      zh: n1 刚恢复完数据，另有一台服务器在运行。
    - at: [start serving, "2"]
      en: n1 has finished starting, with both other servers up.
      zh: n1 启动完毕，另外两台都在运行。
