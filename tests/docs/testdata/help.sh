# shellcheck shell=bash
# The order of the help examples, and the files and broker state that they need. examples.sh defines the functions.
# Commands that are not named here run last. A module with the name of a built-in plugin is that plugin.

topics() { for topic; do wasmill topic create "$topic"; done; }
# variant FILE LETTER prints a module with one more custom section, which the broker stores as a new version.
variant() { cat "$1"; printf '\0\2\1%s' "$2"; }

# Topics
each='wasmill topic delete orders 2>&1 || true' examples 'topic create'
examples wasmill
wasmill topic delete orders
examples topic 'topic describe' 'topic alter'
seq 1300 | wasmill produce orders --partition 0
examples 'topic purge' 'topic delete'
wasmill topic create orders --partitions 4
topics bad customers greetings users logs pairs images orders-backup replay order-totals alerts reminders

# Manifests
# shellcheck disable=SC2016 # wasmill substitutes the variable
echo 'topics: [{name: declared, partitions: "${partitions:-4}"}]' >setup.yaml
examples test apply diff export

# Schemas
echo '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}' >order.avsc
echo 'syntax = "proto3"; message Money { int64 cents = 1; }' >money.proto
echo 'syntax = "proto3"; import "money.proto"; message Order { Money total = 1; }' >order.proto
wasmill schema register users-value order.avsc
wasmill schema register money money.proto
examples schema 'schema check'
wasmill schema compatibility orders-value --set NONE
examples 'schema register' 'schema get' 'schema compatibility' 'schema delete' 'schema mode'

# Modules
wasmill module push --builtin redact
wasmill module push --builtin filter
wasmill module push --builtin pii
wasmill module push --builtin aggregate
wasmill module get aggregate --output total.wasm
wasmill module push total total.wasm
for letter in a b c; do variant identity.wasm $letter >check.wasm && wasmill module push check check.wasm; done
mkdir build signed
wasmill module get redact --output builtin.wasm
variant builtin.wasm a | tee redact.wasm >build/redact.wasm
echo '{"value": {"email": "a@b.c", "status": 200}}' >samples.ndjson
echo 'export function transform(record, out) { out.keep(); }' >redact.js
examples module 'module get' 'module keygen' 'module sign' 'module push' 'module test' 'module bench' 'module show' 'module logs'

# Records
seq 1300 | sed 's/.*/{"id":&,"email":"a@b.c"}/' >orders.json
for partition in 0 1 2; do wasmill produce orders --partition $partition --key customer-17 --file orders.json; done
cp samples.ndjson orders.ndjson
printf 'id,price\n1,9.90\n' >orders.csv
printf '\211PNG' >logo.png
wasmill queue set delayed --topic reminders --due-header deliver-at
examples produce consume count copy
wasmill queue delete delayed

# Groups, transactions and queues
wasmill consume orders --group billing --count 1
examples group 'group get' 'group reset' 'group delete'
curl -sf --oauth2-bearer "$WASMILL_TOKEN" --json '{}' "$WASMILL_SERVER/v1/transactions/billing-1/init"
examples transaction 'transaction get' 'transaction abort'
topics mails mails-failed mails-retry
seq 100 | wasmill produce mails
examples queue 'queue set' 'queue get' 'queue receive'
receipts() { wasmill queue receive mailer -n "$1" --json | jq -r '.records[].receipt'; }
# shellcheck disable=SC2016 # examples evaluates it before each command
each='receipt=$(receipts 1)' examples 'queue ack' 'queue extend' 'queue nack' 'queue reject' 'queue release'
: >rejected # the dead-letter examples need offsets up to 40
while (($(wc -l <rejected) < 41)); do receipts 41 | tee -a rejected | xargs wasmill queue reject mailer; done
wasmill consume mails-failed --follow --count 41 >/dev/null
examples 'queue delete'

# Pipelines, views, derivations and dead letters
echo 'stages: [{module: check@3}]' | tee pipeline.yaml >alerts.yaml
examples pipeline 'pipeline set' 'pipeline get' 'pipeline test' 'pipeline try'
wasmill pipeline try orders --stage check@1
examples 'pipeline promote' 'pipeline rollback' 'pipeline acknowledge'
topics orders-dead
wasmill pipeline set orders --stage 'redact@2,on_error=dead_letter,dead_letter_topic=orders-dead,config={"mask":["email"]}'
seq 20 | sed 's/^/not JSON /' | wasmill produce orders
examples 'pipeline delete' dead-letter 'dead-letter list' 'dead-letter replay'
wasmill topic alter customers --config cleanup.policy=compact
wasmill view create joined --topic orders --stage 'redact@2,tables=customers,config={"mask":["email"]}'
echo '{"name":"Ann"}' | wasmill produce customers --key 42
examples table 'table list' 'table get' 'table row'
wasmill view delete joined
wasmill topic alter customers --config cleanup.policy=delete
topics github-events
examples source 'source create' 'source list' 'source get' 'source pause' 'source resume' 'source delete'
wasmill secret delete github-secret
examples view 'view create' 'view get' 'view acknowledge' 'view delete'
echo 1 | wasmill produce orders --key alice
examples derive 'derive create'
until wasmill derive state totals alice 2>&1 | grep count; do sleep 0.1; done
examples 'derive state' 'derive get' 'derive pause' 'derive resume' 'derive replay' 'derive delete'
wasmill topic create revenue-rows --config cleanup.policy=compact
echo '{"total":5}' | wasmill produce revenue-rows --key alice
wasmill topic create revenue --config cleanup.policy=compact
wasmill derive create revenue --topic revenue-rows --output revenue --stage 'filter,config={"keep":"value.total > 0"}'
examples 'derive rebuild'
wasmill derive delete revenue
topics malformed
seq 0 41 | sed 's/^/not JSON /' | wasmill produce malformed --partition 0
wasmill derive create totals --topic malformed --output order-totals --start-from 41 --stage 'redact@2,config={"mask":["email"]}'
pause_again() {
  wasmill derive replay totals --from 41
  until wasmill derive get totals --json | jq -e .paused_record; do sleep 0.1; done
}
each=pause_again examples 'derive skip'
wasmill derive delete totals
wasmill view create orders-public --topic malformed --stage 'redact@2,config={"mask":["email"]}'
examples 'view skip'
wasmill view delete orders-public
examples 'module delete'

# Plugin projects. The fixture's build command needs no toolchain.
examples plugin 'plugin list' 'plugin new'
rm -r redact && mkdir redact
echo '{"name": "own", "module": "own.wasm", "build": [["cp", "'"$PWD"'/identity.wasm", "own.wasm"]]}' |
  tee plugin.json >redact/plugin.json
echo '[{"name": "keeps records", "records": [{"value": "a", "becomes": "kept"}]}]' | tee cases.json >redact/cases.json
examples 'plugin build' 'plugin test' 'plugin deploy'

# Sinks
wasmill topic create billable
wasmill sink create billing --topic billable --url "$WASMILL_SERVER/v1/topics/orders/records"
examples sink 'sink list' 'sink get' 'sink alter' 'sink pause'
seq 42 | wasmill produce billable --partition 0
examples 'sink skip'
wasmill topic purge billable --before latest
examples 'sink resume' 'sink delete'

# Backups. The restored directory stands for that of a stopped broker.
examples backup 'backup create' 'backup list' 'backup verify' 'backup prune' restore log 'log dump' 'log verify'
# shellcheck disable=SC2034 # the examples use it
backup_id=$(wasmill backup list backup --json | jq -r '.backups[0].id')
examples 'backup delete'

# Security
echo 'a long passphrase' >password.txt
openssl genpkey -algorithm ed25519 -out key.pem
input=password.txt examples user 'user passwd' 'user delete'
input=password.txt each='wasmill user delete alice 2>&1 || true' examples 'user create'
examples secret 'secret delete' 'secret set' quota 'quota set' 'quota delete'
wasmill acl grant analyst --role consumer --topic orders
examples acl 'acl grant' 'acl deny' can-i 'acl list' 'acl revoke' token 'token create' whoami
# shellcheck disable=SC2034 # the examples use it
token_id=$(wasmill token create analyst --json | jq -r .id)
examples 'token revoke'
mkdir data && echo "$WASMILL_TOKEN" >data/admin.token
wasmill login --server "$WASMILL_SERVER" --context prod --token-file data/admin.token
examples login context 'context list' 'context use' logout 'context delete'
