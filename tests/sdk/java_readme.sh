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

# block LANGUAGE N: prints a code block of the README.
block() { awk -v fence="\`\`\`$1" -v n="$2" '/^```/ {on = 0} on {print} $0 == fence {on = ++i == n}' $readme; }
[ "$(grep -c '^```.' $readme)" = 9 ] || fail "the README has an example that this test does not run"

expect_text $readme "java -cp target/lockd-$version.jar Main.java"
block java 1 >Main.java
verify_first_run "$(block sh 1)" java "${jvm_options[@]}" -cp "$jar" Main.java

# Each of the later examples replaces the first one's call of withLock.
sources=application/src/main/java
mkdir -p $sources/demo
echo 'module demo { requires lockd; }' >$sources/module-info.java
for i in 2 3 4 5 6; do
	{
		echo 'package demo;'
		sed "/lockd.withLock/,\$d; s/class Main/class Example$i/" Main.java
		block java $i
		echo '}}}'
	} >$sources/demo/Example$i.java
done

# A Maven project finds the package through the README's dependency. It takes the plugin versions from the package.
cat >application/pom.xml <<end
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>demo</groupId>
  <artifactId>demo</artifactId>
  <version>1</version>
  <dependencies>$(block xml 1)</dependencies>
  $(sed -n '/<properties>/,/<\/build>/p' package/pom.xml)
</project>
end
maven --file application/pom.xml compile
application=(java "${jvm_options[@]}" --module-path "$jar:application/target/classes" --module)

# shellcheck disable=SC2154 # cluster.bash sets $patience.
expect_exit 0 timeout "$patience" "${application[@]}" demo/demo.Example3
expect_text out '^working with token [1-9][0-9]*$'
expect_exit 0 timeout "$patience" "${application[@]}" demo/demo.Example3
expect_text out '^skipped$'
expect_exit 0 timeout "$patience" "${application[@]}" demo/demo.Example4
expect_text out '^working with token [1-9][0-9]*$'
expect_exit 0 "$lockctl" lock accounts/42 --try -- true
expect_exit 0 timeout "$patience" "${application[@]}" demo/demo.Example6
expect_text out '^cancelled: true$'

metrics=/usr/share/java/metrics-core.jar
if [ -e $metrics ]; then
	block java 7 >MeasuredLocks.java
	cat >Measure.java <<'end'
import java.time.Duration;
import lockd.*;

class Measure {
    public static void main(String[] arguments) throws Exception {
        try (MockGateway gateway = new MockGateway(); LockdClient client = LockdClient.builder(gateway.url()).build()) {
            gateway.always.put("acquire taken", new MockGateway.Answer(202, "{\"held\":false}"));
            gateway.always.put("acquire outage", new MockGateway.Answer(502, ""));
            gateway.always.put("release lost", MockGateway.conflict("NOT_HOLDER"));
            gateway.always.put("release thrown", MockGateway.conflict("NOT_HOLDER"));
            var metrics = new com.codahale.metrics.MetricRegistry();
            for (String name : arguments) {
                Duration wait = Duration.ofMillis(name.matches("taken|outage") ? 50 : 60_000);
                try {
                    new MeasuredLocks(client, metrics, name).withLock(name, LockOptions.defaults().maxWait(wait),
                            lease -> name.equals("thrown") ? Integer.parseInt(name) : 0);
                } catch (LockdException | NumberFormatException expected) {
                    System.out.println(name);
                }
            }
            metrics.getTimers().forEach((name, timer) -> System.out.println(name + "=" + timer.getCount()));
        }
    }
}
end
	expect_exit 0 run_javac -d measure -cp "$jar:$metrics" Measure{,dLocks}.java "$root/tests/sdk/java/MockGateway.java"
	expect_exit 0 java "${jvm_options[@]}" -cp "measure:$jar:$metrics" Measure free taken outage lost thrown
	printf '%s\n' taken outage lost thrown lock.free.{hold.released,wait.acquired}=1 lock.lost.{hold.lost,wait.acquired}=1 \
		lock.{outage.wait.unavailable,taken.wait.taken}=1 lock.thrown.{hold.lost,wait.acquired}=1 | diff - out ||
		fail "the wrapper records other outcomes"
else
	echo "skipped: the metrics example needs Debian's libdropwizard-metrics-java"
fi

# The election example runs from its source file, as its README says.
expect_text "$root/examples/election/README.md" "java -cp ../../sdk/java/target/lockd-$version.jar Election.java"
expect_exit 7 java "${jvm_options[@]}" -cp "$jar" "$root/examples/election/Election.java" name value sh -c 'exit 7'

"${application[@]}" demo/demo.Example5 >other.log 2>&1 &
eventually grep -qx 'no leader' other.log || fail "the observer does not start: $(cat other.log)"
expect_text other.log '^copying$'
expect_exit 75 "$lockctl" lock jobs/import --try -- true

"${application[@]}" demo/demo.Example2 >lead.log 2>&1 &
leader=$!
serves() { grep -qx "leading with token $(show service/api .token)" lead.log; }
eventually serves || fail "the leader does not serve: $(cat lead.log)"
eventually grep -qx '10.0.0.1:80' other.log || fail "the observer misses the leader: $(cat other.log)"
first=$(show service/api .token)
expect_exit 0 "$lockctl" recall service/api
leads_again() { [ "$(show service/api .token)" != "$first" ] && serves; }
eventually leads_again || fail "the leader does not campaign again: $(tail lead.log)"
kill $leader
wait $leader
expect_exit 0 "$lockctl" lock service/api --try -- true
echo ok
