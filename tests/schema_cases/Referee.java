import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;

/** Answers each line {writer, reader, values} with what Avro makes of it. See referee.py. */
public class Referee {
  public static void main(String[] arguments) throws IOException {
    ObjectMapper json = new ObjectMapper();
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = lines.readLine()) != null; ) {
      ObjectNode answer = json.createObjectNode();
      try {
        judge(json.readTree(line), answer);
      } catch (RuntimeException | IOException | StackOverflowError error) {
        answer.put("error", error.toString());
      }
      System.out.write(json.writeValueAsBytes(answer));
      System.out.println();
    }
  }

  static void judge(JsonNode question, ObjectNode answer) throws IOException {
    Schema writer = new Schema.Parser().parse(question.get("writer").asText());
    Schema reader = new Schema.Parser().parse(question.get("reader").asText());
    boolean compatible = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType()
        == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE;
    answer.put("compatible", compatible);
    ArrayNode written = answer.putArray("written");
    ArrayNode resolved = answer.putArray("resolved");
    for (JsonNode value : question.get("values")) {
      written.add(copy(value.asText(), writer, writer));
    }
    if (compatible) {
      for (JsonNode value : question.get("values")) {
        resolved.add(copy(value.asText(), writer, reader));
      }
    }
  }

  /** Reads data of the writer's schema with the reader's, and writes it with the reader's. */
  static String copy(String hex, Schema writer, Schema reader) throws IOException {
    BinaryDecoder data = DecoderFactory.get().binaryDecoder(HexFormat.of().parseHex(hex), null);
    Object value = new GenericDatumReader<Object>(writer, reader) {
      /** Avro's own array of doubles rounds them to floats. */
      @Override
      protected Object newArray(Object old, int size, Schema schema) {
        return new ArrayList<Object>();
      }
    }.read(null, data);
    if (!data.isEnd()) {
      throw new IOException("bytes follow the value");
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    new GenericDatumWriter<Object>(reader).write(value, EncoderFactory.get().directBinaryEncoder(out, null));
    return HexFormat.of().formatHex(out.toByteArray());
  }
}
