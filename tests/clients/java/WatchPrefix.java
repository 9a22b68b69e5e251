import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.WatchOption;

/** WatchPrefix.java ADDRESS PREFIX REVISION - print a line "REVISION KEY" for each event, with jetcd. */
public class WatchPrefix {
    public static void main(String[] args) throws Exception {
        WatchOption option = WatchOption.builder().isPrefix(true).withRevision(Long.parseLong(args[2])).build();
        Client.builder().endpoints("http://" + args[0]).build().getWatchClient().watch(
                ByteSequence.from(args[1].getBytes()), option,
                response -> response.getEvents().forEach(event -> System.out.println(
                        event.getKeyValue().getModRevision() + " " + event.getKeyValue().getKey())));
        Thread.currentThread().join();
    }
}
