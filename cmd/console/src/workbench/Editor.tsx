import { autocompletion, closeBrackets, closeBracketsKeymap, type CompletionContext } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { javascript, javascriptLanguage } from "@codemirror/lang-javascript";
import { json } from "@codemirror/lang-json";
import { python, pythonLanguage } from "@codemirror/lang-python";
import { bracketMatching, indentOnInput, indentUnit, syntaxHighlighting } from "@codemirror/language";
import { setDiagnostics } from "@codemirror/lint";
import { EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";
import { useEffect, useRef } from "react";
import { cspNonce } from "../ui";

const javascriptMembers = new Map([
  ["record", "json() key value keyBytes valueBytes headers header(name) timestamp offset index topic partition place"],
  ["out", "keep() keepValue(value) reject(code,message) route(topic,partition) emit(record)"],
  ["wasmill", "metricAdd(name,delta) principal() sha256(data) hmacSha256(key,data) state table"],
  ["wasmill.table", "get(table,key) getBytes(table,key)"],
  ["console", "log(…) debug(…) warn(…) error(…)"],
]);

const pythonMembers = new Map([
  [
    "record",
    "json() key value key_bytes value_bytes headers header(name) timestamp offset index topic partition place",
  ],
  ["out", "keep() keep_value(value) reject(code,message) route(topic,partition) emit(topic=,key=,value=)"],
  ["wasmill", "metric_add(name,delta) principal() fields(…) paths(…) state table"],
  ["wasmill.table", "get(table,key) get_bytes(table,key)"],
]);

/** Completes the API of sdk/js or sdk/python. */
function completeMember(members: Map<string, string>, context: CompletionContext) {
  const typed = context.matchBefore(/(wasmill\.)?\w+\.\w*/);
  const object = typed?.text.replace(/\.\w*$/, "") ?? "";
  const names = members.get(object);
  if (!typed || !names) return null;
  const options = names.split(" ").map((member) => {
    const [label = "", detail] = member.split(/(?=\()/);
    return { label, detail };
  });
  return { from: typed.from + object.length + 1, options, validFor: /^\w*$/ };
}

/** Chromium replaces a selection by copying its colours into a style attribute, which the security policy refuses. */
const replaceSelection = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    const { from, to } = view.state.selection.main;
    if (inputType !== "insertText" || !data || from === to) return false;
    const insert = () =>
      view.state.update(view.state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
    const handled = view.state.facet(EditorView.inputHandler).some((handle) => handle(view, from, to, data, insert));
    if (!handled) view.dispatch(insert());
    return true;
  },
});

const languages = {
  json: [json(), placeholder("No configuration")],
  javascript: [
    javascript(),
    javascriptLanguage.data.of({ autocomplete: completeMember.bind(null, javascriptMembers) }),
  ],
  python: [
    python(),
    indentUnit.of("    "),
    pythonLanguage.data.of({ autocomplete: completeMember.bind(null, pythonMembers) }),
  ],
};

export interface EditorProps {
  label: string;
  language: keyof typeof languages;
  /** The initial text. To replace the text, mount a new editor. */
  initial: string;
  onChange: (text: string) => void;
  errorLine?: number;
  errorText?: string;
}

/** Tab is not bound, so that it moves the focus as it does elsewhere. */
export default function Editor(props: EditorProps) {
  const parent = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>(null);
  const latest = useRef(props);
  const { label, language, errorLine, errorText } = props;
  useEffect(() => {
    latest.current = props;
  });
  useEffect(() => {
    const editor = new EditorView({
      parent: parent.current ?? undefined,
      doc: latest.current.initial,
      extensions: [
        EditorView.cspNonce.of(cspNonce),
        EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
        EditorView.updateListener.of(
          (update) => update.docChanged && latest.current.onChange(update.state.doc.toString()),
        ),
        EditorView.lineWrapping,
        replaceSelection,
        lineNumbers(),
        history(),
        indentOnInput(),
        bracketMatching(),
        closeBrackets(),
        autocompletion({ icons: false }),
        syntaxHighlighting(classHighlighter),
        keymap.of([...closeBracketsKeymap, ...defaultKeymap, ...historyKeymap]),
        languages[language],
      ],
    });
    view.current = editor;
    return () => editor.destroy();
  }, [label, language]);
  useEffect(() => {
    if (!view.current) return;
    const { state } = view.current;
    const line = errorLine ? state.doc.line(Math.min(errorLine, state.doc.lines)) : undefined;
    const found = line ? [{ from: line.from, to: line.to, severity: "error" as const, message: errorText ?? "" }] : [];
    view.current.dispatch(setDiagnostics(state, found));
  }, [errorLine, errorText]);
  return <div className="wb-editor" ref={parent} />;
}
