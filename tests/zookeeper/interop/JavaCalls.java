import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.*;
import org.apache.zookeeper.data.*;

/** Makes the calls that stand on standard input with Apache's client, and prints each answer, then each watch's events. */
public class JavaCalls {
    private static final List<StringBuilder> events = new ArrayList<>();
    private static ZooKeeper zk;
    private static String root; // the chroot
    private static long first; // zxid of the write that made it

    public static void main(String[] args) throws Exception {
        CountDownLatch connected = new CountDownLatch(1);
        zk = new ZooKeeper(args[0], 30_000, event -> connected.countDown());
        connected.await();
        root = args[0].substring(args[0].indexOf('/'));
        first = zk.exists("/", false).getCzxid();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String answer;
            try {
                answer = answer(line.split(" "));
            } catch (KeeperException refused) {
                answer = refused.code().name();
            } catch (IllegalArgumentException invalid) {
                answer = "INVALID";
            }
            System.out.println(line + ": " + answer);
        }
        zk.close(30_000);
        events.forEach(System.out::print);
    }

    private static Watcher watch() {
        StringBuilder heard = new StringBuilder();
        String name = "watch " + events.size() + ": ";
        events.add(heard);
        return event -> heard.append(name).append(event.getState()).append(' ').append(event.getType()).append(' ')
            .append(event.getPath()).append('\n');
    }

    private static String answer(String[] said) throws Exception {
        String path = said[1];
        String last = said[said.length - 1];
        Stat stat = new Stat();
        switch (said[0]) {
            case "create":
                CreateMode mode = CreateMode.valueOf(last);
                byte[] data = said[2].getBytes();
                if (mode.isTTL()) {
                    return zk.create(path, data, ZooDefs.Ids.OPEN_ACL_UNSAFE, mode, stat, 60_000) + text(stat);
                }
                return zk.create(path, data, ZooDefs.Ids.OPEN_ACL_UNSAFE, mode, stat) + text(stat);
            case "delete":
                zk.delete(path, Integer.parseInt(last));
                return "done";
            case "exists":
                stat = last.equals("watch") ? zk.exists(path, watch()) : zk.exists(path, false);
                return stat == null ? "none" : text(stat);
            case "get":
                byte[] got = last.equals("watch") ? zk.getData(path, watch(), stat) : zk.getData(path, false, stat);
                return new String(got) + text(stat);
            case "set":
                return text(zk.setData(path, said[2].getBytes(), Integer.parseInt(last)));
            case "children":
                List<String> names =
                    last.equals("watch") ? zk.getChildren(path, watch(), stat) : zk.getChildren(path, false, stat);
                names.sort(null);
                return String.join(",", names) + text(stat);
            case "getacl":
                StringBuilder rights = new StringBuilder();
                for (ACL one : zk.getACL(path, stat)) {
                    rights.append(one.getId().getScheme()).append(':').append(one.getId().getId()).append(':')
                        .append(one.getPerms()).append(' ');
                }
                return rights + text(stat);
            case "setacl":
                Id id = new Id(said[2], said[3].equals("-") ? "" : said[3]);
                return text(zk.setACL(path, Arrays.asList(new ACL(Integer.parseInt(said[4]), id)), Integer.parseInt(last)));
            case "addauth":
                zk.addAuthInfo(said[1], last.getBytes());
                return "done";
            case "sync":
                CompletableFuture<String> caughtUp = new CompletableFuture<>();
                zk.sync(path, (code, asked, context) -> caughtUp.complete(code + " " + asked), null);
                return caughtUp.get();
            case "addwatch":
                zk.addWatch(path, watch(), AddWatchMode.valueOf(last));
                return "done";
            case "removewatches":
                zk.removeAllWatches(path, Watcher.WatcherType.valueOf(last), false);
                return "done";
            case "ephemerals":
                // this call of Apache's client takes and returns the server's paths, also with a chroot
                List<String> mine = zk.getEphemerals(path.equals("/") ? root : root + path);
                mine.sort(null);
                return String.join(",", mine).replace(root, "");
            case "below":
                return "" + zk.getAllChildrenNumber(path);
            case "multi":
                return multi(said);
            default:
                throw new IllegalStateException("there is no call " + said[0]);
        }
    }

    private static String multi(String[] said) throws Exception {
        List<Op> parts = new ArrayList<>();
        for (int at = 1; at < said.length; at += 3) {
            int version = said[at].equals("create") ? 0 : Integer.parseInt(said[at + 2]);
            switch (said[at]) {
                case "create":
                    CreateMode mode = CreateMode.valueOf(said[at + 2]);
                    parts.add(Op.create(said[at + 1], new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, mode));
                    break;
                case "set": parts.add(Op.setData(said[at + 1], "multi".getBytes(), version)); break;
                case "check": parts.add(Op.check(said[at + 1], version)); break;
                default: parts.add(Op.delete(said[at + 1], version));
            }
        }
        StringBuilder answer = new StringBuilder();
        List<OpResult> results;
        try {
            results = zk.multi(parts);
        } catch (KeeperException refused) {
            results = refused.getResults();
        }
        for (OpResult result : results) {
            if (result instanceof OpResult.CreateResult) {
                answer.append(((OpResult.CreateResult) result).getPath().replace(root, "")); // again the server's path
            } else if (result instanceof OpResult.SetDataResult) {
                answer.append(text(((OpResult.SetDataResult) result).getStat()));
            } else if (result instanceof OpResult.ErrorResult) {
                answer.append(KeeperException.Code.get(((OpResult.ErrorResult) result).getErr()));
            } else {
                answer.append("done");
            }
            answer.append(';');
        }
        return answer.toString();
    }

    private static String text(Stat stat) {
        return String.format(" [%d %d %d %d %d %d %b %d %d]", stat.getCzxid() - first, stat.getMzxid() - first,
            stat.getPzxid() - first, stat.getVersion(), stat.getCversion(), stat.getAversion(),
            stat.getEphemeralOwner() == zk.getSessionId(), stat.getDataLength(), stat.getNumChildren());
    }
}
