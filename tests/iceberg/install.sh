#!/bin/sh
# Installs Apache's REST catalog, PyIceberg and DuckDB in the directory given as the argument.
# It needs a JDK, Maven and Python.
set -eu
mkdir -p "$1"
tools=$(cd "$1" && pwd)
cd "$(dirname "$0")/testdata"

if ! cmp -s pom.xml "$tools/java.pins"; then
    rm -rf "$tools/java" "$tools/java.pins"
    mvn --batch-mode --quiet --global-settings ../../kafka/testdata/settings.xml \
        dependency:copy-dependencies -DoutputDirectory="$tools/java"
    cp pom.xml "$tools/java.pins"
fi
if ! cmp -s requirements.txt "$tools/python.pins"; then
    rm -rf "$tools/python" "$tools/python.pins"
    python3 -m venv "$tools/python"
    "$tools/python/bin/pip" --quiet --disable-pip-version-check install --requirement requirements.txt
    cp requirements.txt "$tools/python.pins"
fi
javac -proc:none -cp "$tools/java/*" -d "$tools/classes" Catalog.java
