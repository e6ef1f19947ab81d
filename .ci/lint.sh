#!/bin/sh
# Lints the shell, Python, JavaScript, TypeScript and Rust files that .ci/lint-exempt does not list:
#
#     .ci/lint.sh [shell] [python] [js] [rust]        all languages by default
#
# ruff and ESLint are installed in .tools. .ci/setup.sh installs the other tools.
set -eu
cd "$(dirname "$0")/.."
root=$PWD
ruff_version=0.17.9
status=0

# files PATTERN... prints the matching files that are not exempt, including untracked files.
files() {
    git ls-files --cached --others --exclude-standard -- "$@" | grep -vxFf .ci/lint-exempt || [ $? -eq 1 ]
}

lint_shell() {
    files '*.sh' .ci/run | xargs -r shellcheck --external-sources --source-path=SCRIPTDIR || status=1
}

lint_python() {
    venv=$root/.tools/ruff-$ruff_version
    if ! [ -x "$venv/bin/ruff" ]; then
        python3 -m venv "$venv"
        "$venv/bin/pip" --quiet --disable-pip-version-check install "ruff==$ruff_version"
    fi
    # ruff applies the configuration of the working directory to files outside any project.
    sources=$(files '*.py' | sed 's|^|../../../|')
    cd sdk/client/python
    echo "$sources" | xargs -r "$venv/bin/ruff" check --no-cache --extend-select ANN0,ANN2 || status=1
    echo "$sources" | xargs -r "$venv/bin/ruff" format --no-cache --diff || status=1
    cd "$root"
}

lint_js() {
    mkdir -p .tools
    cp -R .ci/eslint .tools
    npm install --prefix .tools/eslint --no-audit --no-fund --loglevel=error
    # make lint-types lints the web console, with rules for React.
    files '*.js' '*.mjs' '*.ts' ':!cmd/console' ':!core/server/console' |
        xargs -r .tools/eslint/node_modules/.bin/eslint --config .tools/eslint/config.mjs --max-warnings 0 || status=1
}

# rustfmt and clippy process whole crates. rustfmt therefore reads standard input, and clippy's output is filtered.
lint_rust() {
    sources=$(files '*.rs')
    manifests=
    for file in $sources; do
        formatted=$(rustfmt --config-path .ci/rustfmt.toml <"$file")
        printf '%s\n' "$formatted" | diff -u "$file" - || status=1
        manifests="$manifests $(cd "$(dirname "$file")" && cargo locate-project --message-format plain)"
    done
    for manifest in $(echo "$manifests" | tr ' ' '\n' | sort -u); do
        workspace=$(dirname "$(cargo locate-project --manifest-path "$manifest" --workspace --message-format plain)")
        if ! report=$(cargo clippy --manifest-path "$manifest" --target-dir bin/clippy --all-targets --no-deps \
            --quiet --color never --message-format short -- --cap-lints warn 2>&1); then
            printf '%s\n' "$report"
            status=1
        elif printf '%s\n' "$report" | sed "s|^|$workspace/|" | grep -F "$sources"; then
            status=1
        fi
    done
}

[ $# -gt 0 ] || set -- shell python js rust
for language; do
    case $language in
    shell) lint_shell ;;
    python) lint_python ;;
    js) lint_js ;;
    rust) lint_rust ;;
    *)
        echo "unknown language $language; use shell, python, js or rust" >&2
        exit 2
        ;;
    esac
done
exit "$status"
