// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** JSON, which the standard library lacks. Invalid input and missing fields throw IllegalArgumentException. */
final class Json {
    private static final int DEPTH_MAX = 64;
    private static final Pattern LITERAL = Pattern.compile("true|false|null|-?[0-9]+(\\.[0-9]+)?([eE][-+]?[0-9]+)?");

    private final String text;
    private int position;

    private Json(String text) {
        this.text = text;
    }

    /** Encodes an object of strings, numbers, suppliers of numbers, booleans, and lists of JSON texts. */
    static String encode(Map<String, ?> object) {
        StringJoiner json = new StringJoiner(",", "{", "}");
        object.forEach((key, value) -> json.add(quote(key) + ":"
                + (value instanceof String s ? quote(s) : value instanceof LongSupplier n ? n.getAsLong() : value)));
        return json.toString();
    }

    /** Decodes an object. Numbers become Double, which is exact for every number that the gateway sends. */
    static Map<?, ?> decode(String text) {
        Json parser = new Json(text);
        Object value = parser.value(0);
        parser.skipSpace();
        if (value instanceof Map<?, ?> object && parser.position == text.length()) {
            return object;
        }
        throw parser.invalid();
    }

    /** Returns a string member, or an empty string if it is absent or null. */
    static String text(Map<?, ?> object, String key) {
        return object.get(key) instanceof String value ? value : "";
    }

    static long number(Map<?, ?> object, String key) {
        if (object.get(key) instanceof Double value) {
            return value.longValue();
        }
        throw new IllegalArgumentException("the number " + key + " is missing");
    }

    static long token(Map<?, ?> object) {
        return Long.parseUnsignedLong(text(object, "token"));
    }

    /** Escapes surrogates, because the UTF-8 encoder would replace an unpaired one and thus name another lock. */
    private static String quote(String value) {
        StringBuilder json = new StringBuilder("\"");
        for (char c : value.toCharArray()) {
            if (c < ' ' || c == '"' || c == '\\' || Character.isSurrogate(c)) {
                json.append("\\u").append(HexFormat.of().toHexDigits(c));
            } else {
                json.append(c);
            }
        }
        return json.append('"').toString();
    }

    private Object value(int depth) {
        if (depth > DEPTH_MAX) {
            throw invalid();
        }
        if (accept('"')) {
            return string();
        }
        if (accept('{')) {
            Map<String, Object> object = new HashMap<>();
            elements('}', () -> {
                expect('"');
                String key = string();
                expect(':');
                object.put(key, value(depth + 1));
            });
            return object;
        }
        if (accept('[')) {
            List<Object> array = new ArrayList<>();
            elements(']', () -> array.add(value(depth + 1)));
            return array;
        }
        Matcher literal = LITERAL.matcher(text).region(position, text.length());
        if (!literal.lookingAt()) {
            throw invalid();
        }
        position = literal.end();
        return switch (literal.group()) {
            case "null" -> null;
            case "true" -> Boolean.TRUE;
            case "false" -> Boolean.FALSE;
            default -> Double.valueOf(literal.group());
        };
    }

    private void elements(char end, Runnable element) {
        if (accept(end)) {
            return;
        }
        do {
            element.run();
        } while (accept(','));
        expect(end);
    }

    /** Reads the rest of a string, after its opening quote. */
    private String string() {
        StringBuilder value = new StringBuilder();
        for (char c = next(); c != '"'; c = next()) {
            value.append(c == '\\' ? escape() : c);
        }
        return value.toString();
    }

    private char escape() {
        char c = next();
        if (c == 'u') {
            return (char) HexFormat.fromHexDigits(new String(new char[] {next(), next(), next(), next()}));
        }
        int index = "\"\\/bfnrt".indexOf(c);
        if (index < 0) {
            throw invalid();
        }
        return "\"\\/\b\f\n\r\t".charAt(index);
    }

    private char next() {
        if (position == text.length()) {
            throw invalid();
        }
        return text.charAt(position++);
    }

    private void skipSpace() {
        while (position < text.length() && " \t\r\n".indexOf(text.charAt(position)) >= 0) {
            position++;
        }
    }

    private boolean accept(char c) {
        skipSpace();
        boolean found = position < text.length() && text.charAt(position) == c;
        if (found) {
            position++;
        }
        return found;
    }

    private void expect(char c) {
        if (!accept(c)) {
            throw invalid();
        }
    }

    private IllegalArgumentException invalid() {
        return new IllegalArgumentException("invalid JSON at offset " + position);
    }
}
