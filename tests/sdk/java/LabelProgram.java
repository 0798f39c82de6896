// SPDX-License-Identifier: Apache-2.0
import java.lang.reflect.Field;

/** Prints the default label, which it computes in an interrupted thread. */
final class LabelProgram {
    private LabelProgram() {
    }

    public static void main(String[] arguments) throws Exception {
        Thread.currentThread().interrupt();
        Field text = Class.forName("lockd.DefaultLabel").getDeclaredField("TEXT");
        text.setAccessible(true);
        System.out.println(Thread.interrupted() ? text.get(null) : "the interrupt was lost");
    }
}
