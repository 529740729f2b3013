// Writes, reads and watches keys through Skerry's HTTP API, with failover and safe retries.
// Usage: java Example.java ENDPOINT...

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.*;
import java.net.*;
import java.util.*;
import java.util.function.Consumer;

public class Example {
  static List<String> endpoints;

  static void failOver() throws InterruptedException {
    Collections.rotate(endpoints, -1);
    Thread.sleep(500);
  }

  /** An IOException means that the request should be repeated at the next endpoint. */
  static InputStream send(String method, String path, String body, Map<String, String> headers) throws IOException {
    var connection = (HttpURLConnection) URI.create(endpoints.get(0) + path).toURL().openConnection();
    connection.setRequestMethod(method);
    connection.setConnectTimeout(20_000);
    connection.setReadTimeout(20_000);
    connection.setRequestProperty("Accept", "*/*");
    headers.forEach(connection::setRequestProperty);
    var token = System.getenv("SKERRY_ACCESS_TOKEN");
    if (token != null) connection.setRequestProperty("Authorization", "Bearer " + token);
    if (body != null) {
      connection.setDoOutput(true);
      connection.getOutputStream().write(body.getBytes(UTF_8));
    }
    int status = connection.getResponseCode();
    if (status >= 400 && status < 500 && status != 429)
      throw new IllegalStateException(new String(connection.getErrorStream().readAllBytes(), UTF_8));
    return connection.getInputStream();
  }

  static String call(String method, String path, String body) throws Exception {
    var headers = Map.of("Content-Type", "application/json", "Idempotency-Key", UUID.randomUUID().toString());
    for (int attempt = 1; ; attempt++) {
      try (var response = send(method, path, body, headers)) {
        return new String(response.readAllBytes(), UTF_8);
      } catch (IOException error) {
        if (attempt == 20) throw error;
        failOver();
      }
    }
  }

  static void watch(String prefix, Consumer<String> onChange) throws InterruptedException {
    for (var headers = new HashMap<String, String>(); ; failOver()) {
      try (var stream = send("GET", "/v1/watch?prefix=" + prefix + "&cursor=", null, headers)) {
        var lines = new BufferedReader(new InputStreamReader(stream, UTF_8));
        var event = new HashMap<String, String>();
        for (String line; (line = lines.readLine()) != null; ) {
          var field = line.split(": ", 2);
          if (field.length == 2) event.put(field[0], field[1]);
          if (!line.isEmpty()) continue;
          // A named event is an error, and the stream ends.
          if (event.containsKey("data") && !event.containsKey("event")) onChange.accept(event.get("data"));
          if (event.containsKey("id")) headers.put("Last-Event-ID", event.get("id"));
          event.clear();
        }
      } catch (IOException error) {
        System.err.println("the watch resumes after " + error);
      }
    }
  }

  public static void main(String[] args) throws Exception {
    endpoints = Arrays.asList(args);
    call("POST", "/v1/counter/starts?timeout=5000", "{\"add\": 1}");
    call("PUT", "/v1/kv/app%2Fmode?timeout=5000", "fast");
    System.out.println("app/mode = " + call("GET", "/v1/kv/app%2Fmode?raw&timeout=5000", null));
    watch("app%2F", System.out::println);
  }
}
