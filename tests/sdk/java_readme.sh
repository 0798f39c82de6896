#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# java_readme.sh BUILD: Maven installs the jar outside the checkout, and the examples of its README run as printed.
. "$(dirname "$0")/java.bash"
require java javac jar mvn
repository=/usr/share/maven-repo
versions=()
for plugin in compiler install jar resources surefire; do
	installed=("$repository/org/apache/maven/plugins/maven-$plugin-plugin"/*/*.jar)
	[ -e "${installed[0]}" ] || { echo "skipped: Debian's maven-$plugin-plugin is not installed"; exit 77; }
	versions+=("-D$plugin.version=$(basename "$(dirname "${installed[-1]}")")")
done
election_begin "$1" 1

cp -r "$root/sdk/java" package && rm -rf package/target
cp -rs "$repository" repository # Maven may write to its repository
maven() {
	MAVEN_OPTS=${jvm_options[*]} expect_exit 0 mvn --batch-mode --offline -Dmaven.repo.local="$folder/repository" \
		"${versions[@]}" "$@"
}
maven --file package/pom.xml install
readme=package/README.md
version=$(sed -n 's/^project(lockd VERSION \([0-9.]*\).*/\1/p' "$root/CMakeLists.txt")
jar=package/target/lockd-$version.jar
[ -e "$jar" ] || fail "pom.xml does not have the project's version, $version"
expect_text $readme "target/lockd-$version.jar"

# example N: prints the README's Nth block of Java, with the addresses of the test's gateways.
example() {
	awk -v n="$1" '/^```/ {on = 0} on {print} /^```java$/ {on = ++i == n}' $readme |
		sed "s/10.0.0.\(1\):7680/127.0.0.1:${gateway_port[1]}/; s/10.0.0.\(2\):7680/127.0.0.1:${gateway_port[2]}/"
}
[ "$(grep -c '^```java$' $readme)" = 3 ] || fail "the README has an example that this test does not run"
sources=application/src/main/java
mkdir -p $sources/demo
echo 'module demo { requires lockd; }' >$sources/module-info.java
cat >$sources/demo/Main.java <<end
package demo;
import java.time.Duration;
import lockd.*;
public final class Main {
    static int backUp(long token) { System.out.println("backup " + token); return 1; }
    static void serveOneBatch(long token) throws InterruptedException {
        System.out.println("serving " + token);
        Thread.sleep(100);
    }
    public static void main(String[] arguments) throws Exception {
        $(example 1)
        if (arguments[0].equals("lead")) { $(example 2) }
        if (arguments[0].equals("other")) { $(example 3) }
    }
}
end
strict_javac --module-path "$jar" -d classes $sources/module-info.java $sources/demo/Main.java ||
	fail "the examples do not compile"

# A Maven project finds the package through the README's dependency. It takes the plugin versions from the package.
cat >application/pom.xml <<end
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>demo</groupId>
  <artifactId>demo</artifactId>
  <version>1</version>
  <dependencies>$(awk '/^```/ {on = 0} on {print} /^```xml$/ {on = 1}' $readme)</dependencies>
  $(sed -n '/<properties>/,/<\/build>/p' package/pom.xml)
</project>
end
maven --file application/pom.xml compile
application=(java "${jvm_options[@]}" --module-path "$jar:application/target/classes" --module demo/demo.Main)

# The program ends although it never closes the client.
# shellcheck disable=SC2154 # cluster.bash sets $patience.
expect_exit 0 timeout "$patience" "${application[@]}" lock
expect_text out '^backup [1-9][0-9]*$'
expect_exit 0 "$lockctl" lock jobs/backup --try -- true

# The election example runs from its source file, as its README says.
expect_text "$root/examples/election/README.md" "java -cp ../../sdk/java/target/lockd-$version.jar Election.java"
expect_exit 7 java "${jvm_options[@]}" -cp "$jar" "$root/examples/election/Election.java" name value sh -c 'exit 7'

"${application[@]}" other >other.log 2>&1 &
eventually grep -qx 'no leader' other.log || fail "the observer does not start: $(cat other.log)"
expect_text other.log '^copying$'
expect_exit 75 "$lockctl" lock jobs/import --try -- true

"${application[@]}" lead >lead.log 2>&1 &
leader=$!
serves() { grep -qx "serving $(show service/api .token)" lead.log; }
eventually serves || fail "the leader does not serve: $(cat lead.log)"
eventually grep -qx '10.0.1.1:8000' other.log || fail "the observer misses the leader: $(cat other.log)"
first=$(show service/api .token)
expect_exit 0 "$lockctl" recall service/api
leads_again() { [ "$(show service/api .token)" != "$first" ] && serves; }
eventually leads_again || fail "the leader does not campaign again: $(tail lead.log)"
kill $leader
wait $leader
expect_exit 0 "$lockctl" lock service/api --try -- true
echo ok
