#!/bin/sh
# Installs Apache's REST catalog, Spark, PyIceberg and DuckDB in the directory given as the argument.
# It needs a JDK, Maven and Python.
set -eu
mkdir -p "$1"
tools=$(cd "$1" && pwd)
cd "$(dirname "$0")/testdata"

# jars POM NAME installs the dependencies of POM in the directory NAME.
jars() {
    if ! cmp -s "$1" "$tools/$2.pins"; then
        rm -rf "${tools:?}/$2" "$tools/$2.pins"
        mvn --batch-mode --quiet --global-settings ../../kafka/testdata/settings.xml --file "$1" \
            validate dependency:copy-dependencies -DoutputDirectory="$tools/$2"
        cp "$1" "$tools/$2.pins"
    fi
}
jars pom.xml java
jars spark.xml spark
if ! cmp -s requirements.txt "$tools/python.pins"; then
    rm -rf "$tools/python" "$tools/python.pins"
    "python$(cat ../../../.python-version)" -m venv "$tools/python"
    "$tools/python/bin/pip" --quiet --disable-pip-version-check install --requirement requirements.txt
    cp requirements.txt "$tools/python.pins"
fi
javac --release 25 -proc:none -cp "$tools/java/*" -d "$tools/classes" Catalog.java
javac --release 25 -proc:none -cp "$tools/spark/*" -d "$tools/classes" Spark.java
cp log4j2.properties "$tools/classes"
