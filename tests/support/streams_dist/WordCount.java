import java.io.FileReader;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

/** Counts the values of the topic "words" into "totals". Its argument is a file of properties. */
public class WordCount {
  public static void main(String[] arguments) throws Exception {
    var settings = new Properties();
    settings.load(new FileReader(arguments[0]));
    var text = Serdes.String();
    var builder = new StreamsBuilder();
    builder.stream("words", Consumed.with(text, text))
        .groupBy((key, word) -> word, Grouped.with("byword", text, text))
        .count(Materialized.as("counts"))
        .toStream()
        .mapValues(count -> count.toString())
        .to("totals", Produced.with(text, text));
    new KafkaStreams(builder.build(), settings).start();
  }
}
