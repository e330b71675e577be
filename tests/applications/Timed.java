import java.io.FileReader;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes 20 messages a second and reads them again, as timed.py does in Python. */
public class Timed {
    static final int TICK_MS = 50;
    static final int KEYS = 20;

    static void note(String event, Object number) {
        System.out.println(event + " " + number + " " + System.currentTimeMillis() / 1000.0);
    }

    public static void main(String[] arguments) throws IOException {
        String topic = arguments[2], key = arguments[3];
        var settings = new Properties();
        settings.load(new FileReader(arguments[0]));
        settings.put("bootstrap.servers", arguments[1]);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        settings.put("group.id", key);
        settings.put("auto.offset.reset", "earliest");
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        new Thread(() -> {
            consumer.subscribe(List.of(topic));
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    if (record.key().startsWith(key)) note("read", record.value());
                }
            }
        }).start();

        var sent = new AtomicInteger();
        var writing = Executors.newSingleThreadScheduledExecutor();
        writing.scheduleWithFixedDelay(() -> {
            int number = sent.getAndIncrement();
            note("sent", number);
            var record = new ProducerRecord<>(topic, key + "-" + number % KEYS, "" + number);
            producer.send(record, (written, error) -> note(error == null ? "acknowledged" : "refused", number));
        }, 0, TICK_MS, TimeUnit.MILLISECONDS);
        System.in.readAllBytes();
        writing.shutdown();
    }
}
