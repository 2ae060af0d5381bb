import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;

/** Curator's recipes, with one client at each server. The arguments are the servers. */
public class Recipes {
  static int unprotected = 0;

  public static void main(String[] servers) throws Exception {
    List<CuratorFramework> clients = new ArrayList<>();
    for (String server : servers) {
      CuratorFramework client = CuratorFrameworkFactory.newClient(server, new RetryNTimes(50, 100));
      client.start();
      clients.add(client);
    }
    CuratorCache cache = CuratorCache.build(clients.get(0), "/counter");
    cache.start();

    List<Thread> threads = new ArrayList<>();
    List<Throwable> failures = new ArrayList<>();
    for (CuratorFramework client : clients) {
      Thread thread = new Thread(() -> {
        try {
          new DistributedDoubleBarrier(client, "/barrier", servers.length).enter();
          InterProcessMutex mutex = new InterProcessMutex(client, "/lock");
          DistributedAtomicLong counter = new DistributedAtomicLong(client, "/counter", new RetryNTimes(1000, 5));
          for (int turn = 0; turn < 20; turn++) {
            mutex.acquire();
            int before = unprotected;
            Thread.yield();
            unprotected = before + 1;
            mutex.release();
            if (!counter.increment().succeeded()) throw new IllegalStateException("the counter gave up");
          }
        } catch (Throwable failure) {
          synchronized (failures) { failures.add(failure); }
        }
      });
      threads.add(thread);
      thread.start();
    }
    for (Thread thread : threads) thread.join();
    if (!failures.isEmpty()) throw new IllegalStateException(failures.get(0));

    List<LeaderLatch> latches = new ArrayList<>();
    for (CuratorFramework client : clients) {
      LeaderLatch latch = new LeaderLatch(client, "/leader", "" + latches.size());
      latch.start();
      latches.add(latch);
    }
    int led = 0;
    while (!latches.isEmpty()) {
      for (LeaderLatch latch : new ArrayList<>(latches)) {
        if (latch.await(100, TimeUnit.MILLISECONDS)) {
          latch.close();
          latches.remove(latch);
          led++;
        }
      }
    }
    long counted = new DistributedAtomicLong(clients.get(0), "/counter", new RetryNTimes(9, 9)).get().postValue();
    System.out.println("lock " + unprotected + ", counter " + counted + ", leaders " + led + ", cached " + cache.size());
    cache.close();
    for (CuratorFramework client : clients) client.close();
  }
}
