import java.util.*;
import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.atomic.*;
import org.apache.curator.framework.recipes.barriers.*;
import org.apache.curator.framework.recipes.leader.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.retry.RetryNTimes;
import org.apache.curator.x.discovery.*;

/** Curator's recipes, as standard input says: each line is "VERB PATH WORDS", and gets "<<RESULT>>" as its answer. */
public class CuratorRecipes {
  static final RetryNTimes RETRY = new RetryNTimes(50, 100);
  static CuratorFramework client;
  static CountDownLatch inside, mayLeave;
  static Future<?> left;

  public static void main(String[] args) throws Exception {
    client = CuratorFrameworkFactory.newClient(args[0], RETRY);
    client.start();
    for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
      String[] said = input.nextLine().split(" ");
      Object result;
      try {
        result = answer(said[0], said[1], said.length > 2 ? said[2] : "");
      } catch (Exception error) {
        result = error;
      }
      System.out.println("<<" + result + ">>");
    }
    System.exit(0);
  }

  static Object answer(String verb, String path, String word) throws Exception {
    switch (verb) {
      case "is-free": return isFree(word, path);
      case "begin": return begin(word, path);
      case "await-inside": inside.await(); return "";
      case "let-leave": mayLeave.countDown(); return "";
      case "await-left": left.get(); return "";
      case "add": return add(word, path);
      case "set-barrier": new DistributedBarrier(client, path).setBarrier(); return "";
      case "remove-barrier": new DistributedBarrier(client, path).removeBarrier(); return "";
      case "passes": return new DistributedBarrier(client, path).waitOnBarrier(1, TimeUnit.MILLISECONDS);
      case "offer": return new SimpleDistributedQueue(client, path).offer(word.getBytes());
      case "poll":
        byte[] element = new SimpleDistributedQueue(client, path).poll();
        return element == null ? null : new String(element);
      case "group": return group(path, word);
      case "discover": return discover(path);
      default: throw new IllegalArgumentException(verb);
    }
  }

  static InterProcessMutex lock(String kind, String path) {
    var shared = new InterProcessReadWriteLock(client, path);
    return kind.equals("read") ? shared.readLock()
        : kind.equals("write") ? shared.writeLock() : new InterProcessMutex(client, path);
  }

  /** Whether a client that came now would hold the lock, or lead. */
  static boolean isFree(String kind, String path) throws Exception {
    if (kind.equals("latch")) return !new LeaderLatch(client, path).getLeader().isLeader();
    if (kind.equals("selector")) return !selector(path).getLeader().isLeader();
    var lock = lock(kind, path);
    boolean isFree = lock.acquire(1, TimeUnit.MILLISECONDS);
    if (isFree) lock.release();
    return isFree;
  }

  static LeaderSelector selector(String path) {
    return new LeaderSelector(client, path, new LeaderSelectorListenerAdapter() {
      public void takeLeadership(CuratorFramework client) throws Exception { stay(); }
    });
  }

  static void stay() throws Exception {
    inside.countDown();
    mayLeave.await();
  }

  /** Go in, in a thread of its own, and stay until "let-leave". */
  static String begin(String kind, String path) {
    inside = new CountDownLatch(1);
    mayLeave = new CountDownLatch(1);
    var task = new FutureTask<Void>(() -> {
      if (kind.equals("selector")) {
        selector(path).start();
      } else if (kind.equals("latch")) {
        try (var latch = new LeaderLatch(client, path)) { latch.start(); latch.await(); stay(); }
      } else if (kind.equals("barrier")) {
        var barrier = new DistributedDoubleBarrier(client, path, 2);
        barrier.enter(); stay(); barrier.leave();
      } else {
        var lock = lock(kind, path);
        lock.acquire(); stay(); lock.release();
      }
      return null;
    });
    left = task;
    new Thread(task).start();
    return "";
  }

  static Object add(String kind, String path) throws Exception {
    if (kind.equals("long")) return new DistributedAtomicLong(client, path, RETRY).add(5L).postValue();
    if (kind.equals("integer")) return new DistributedAtomicInteger(client, path, RETRY).add(5).postValue();
    try (var count = new SharedCount(client, path, 0)) {
      count.start();
      int total = count.getCount() + 5;
      count.setCount(total);
      return total;
    }
  }

  /** Join, and wait until there is a second member. Returns the payloads. */
  static Object group(String path, String payload) throws Exception {
    var member = new GroupMember(client, path, "id-of-curator", payload.getBytes());
    member.start();
    while (member.getCurrentMembers().size() < 2 || client.getChildren().forPath(path).size() < 2) Thread.yield();
    var payloads = new TreeSet<String>();
    for (byte[] each : member.getCurrentMembers().values()) payloads.add(new String(each));
    return payloads;
  }

  /** Register an instance of "web", and return all of them. */
  static Object discover(String path) throws Exception {
    var discovery = ServiceDiscoveryBuilder.builder(Void.class).client(client).basePath(path).build();
    discovery.start();
    discovery.registerService(
        ServiceInstance.<Void>builder().name("web").id("theirs").address("10.0.0.2").port(81).build());
    var found = new TreeSet<String>();
    for (var one : discovery.queryForInstances("web")) {
      found.add(one.getAddress() + " " + one.getPort() + " " + one.getServiceType() + " " + one.isEnabled());
    }
    return found;
  }
}
