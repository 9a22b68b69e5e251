import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import java.io.File;
import java.util.concurrent.TimeUnit;

/** Put.java URL CA CERT KEY NAME VALUE - put a key with jetcd over mutual TLS. */
public class Put {
    public static void main(String[] args) throws Exception {
        try (Client client = Client.builder()
                .endpoints(args[0])
                .sslContext(tls -> tls.trustManager(new File(args[1]))
                        .keyManager(new File(args[2]), new File(args[3])))
                .build()) {
            client.getKVClient()
                    .put(ByteSequence.from(args[4].getBytes()), ByteSequence.from(args[5].getBytes()))
                    .get(60, TimeUnit.SECONDS);
        }
    }
}
