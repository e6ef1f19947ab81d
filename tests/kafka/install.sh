#!/bin/sh
# Installs the pinned Kafka programs and builds the drivers in the directory given as the argument.
# It needs a JDK, Maven, Python and Node.js. kcat and PostgreSQL come from Debian if they are missing.
# With confluent-kafka as a second argument, it installs only the Python packages.
set -eu
mkdir -p "$1"
tools=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."
# shellcheck source=sdk/toolchains.sh
. sdk/toolchains.sh
python=python$(cat .python-version)
cd tests/kafka/testdata

# install NAME FUNCTION PINS calls the function to fill $tools/NAME, unless it was filled from the same pins.
install() {
    if ! cmp -s "$3" "$tools/$1.pins"; then
        rm -rf "${tools:?}/$1" "$tools/$1.pins"
        "$2" "$3" "$tools/$1"
        cp "$3" "$tools/$1.pins"
    fi
}

jars() {
    mvn --batch-mode --quiet --global-settings settings.xml --file "$1" \
        validate dependency:copy-dependencies -DoutputDirectory="$2"
}

# Connect expects each plugin in a subdirectory.
plugin() {
    jars "$1" "$2/plugin"
}

wheels() {
    "$python" -m venv "$2"
    "$2/bin/pip" --quiet --disable-pip-version-check install --requirement "$1"
}

packages() {
    mkdir "$2"
    cp "$1" "$2"
    npm install --prefix "$2" --no-audit --no-fund --loglevel=error
}

install python wheels python/requirements.txt
[ "${2:-}" != confluent-kafka ] || exit 0
command -v kcat >/dev/null || debian kcat
install java jars java/pom.xml
install connect jars connect/pom.xml
[ -n "${WASMILL_TEST_POSTGRES:-}" ] || ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 || debian postgresql
install debezium plugin debezium/pom.xml
install python-old wheels python/requirements-old.txt
install kafkajs packages kafkajs/package.json
javac --release 25 -proc:none -cp "$tools/java/*" -d "$tools/classes" java/*.java
go -C sarama build -o "$tools/sarama" .
go -C kafkago build -o "$tools/kafkago" .
