// Type-checks the UI, then checks its Web and JavaScript APIs against the oldest supported browsers
// (browsers.json), using MDN's compatibility data. esbuild lowers syntax, but not APIs. The two
// checks share one compiler run, which takes most of the time.
//
//   node check.mjs [FILE...]
//
// A file may use a newer API if it tests for it (`typeof X`, `"x" in y` or `y.x?.`), or explains
// why that is safe in a comment: `// compat: Interface.member reason`. Naming an interface covers
// all its members.
import { createRequire } from "node:module";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { writeKeyType } from "./translations.mjs";

const require = createRequire(import.meta.url);
const ts = require("typescript");
const data = require("@mdn/browser-compat-data");
const browsers = require("./browsers.json");
const here = dirname(fileURLToPath(import.meta.url));
const interfaces = { ...data.api, ...data.javascript.builtins.Intl, ...data.javascript.builtins };
const { compare } = new Intl.Collator("en", { numeric: true });

/** Reports whether an MDN support statement covers a version and all later ones. */
function covers(statement, version) {
  const { version_added: added, flags, prefix, alternative_name: alias } = statement;
  if (!added || flags || prefix || alias) return false;
  // A partial implementation is listed as removed in the version that completes it.
  if (statement.version_removed && !statement.partial_implementation) return false;
  return compare(added.replace("≤", ""), version) <= 0;
}

/** Maps "Interface" and "Interface.member" to the supported browsers that lack it. */
const gaps = new Map();
for (const [owner, members] of Object.entries(interfaces)) {
  for (const [member, feature] of Object.entries(members)) {
    const support = (member === "__compat" ? feature : feature.__compat)?.support;
    if (!support) continue;
    const lacking = Object.entries(browsers)
      .filter(([browser, version]) => ![support[browser] ?? []].flat().some((s) => covers(s, version)))
      .map((entry) => entry.join(" "));
    if (lacking.length > 0) gaps.set(member === "__compat" ? owner : `${owner}.${member}`, lacking);
  }
}
// Type queries are slow, so only these names are looked up.
const suspects = new Set([...gaps.keys()].map((api) => api.replace(/^.*\.|_static$/g, "")));

await writeKeyType(join(here, "ui/locales"));
const config = ts.parseJsonConfigFileContent(require("./tsconfig.json"), ts.sys, here);
const files = process.argv.length > 2 ? process.argv.slice(2) : config.fileNames;
const options = { ...config.options, allowJs: true, skipLibCheck: true };
const host = { ...ts.createCompilerHost(options), jsDocParsingMode: ts.JSDocParsingMode.ParseForTypeErrors };
const program = ts.createProgram(files, options, host);
const errors = [...config.errors, ...ts.getPreEmitDiagnostics(program)];
if (errors.length > 0) {
  console.error(ts.formatDiagnostics(errors, host));
  process.exit(1);
}
const checker = program.getTypeChecker();

function isBuiltIn(symbol) {
  return symbol?.declarations?.some((d) => program.isSourceFileDefaultLibrary(d.getSourceFile()));
}

/** Returns MDN's names for a type and its base types. */
function typeNames(type) {
  if (type.isUnionOrIntersection()) return type.types.flatMap(typeNames);
  const { symbol } = checker.getApparentType(type);
  if (!symbol) return [];
  const bases = (checker.getDeclaredTypeOfSymbol(symbol).getBaseTypes() ?? []).flatMap(typeNames);
  return isBuiltIn(symbol) ? [symbol.name.replace(/^Readonly|Constructor$/, ""), ...bases] : bases;
}

/** Returns the names under which MDN may list a member of an object. */
function memberNames(object, member) {
  const owners = typeNames(checker.getTypeAtLocation(object));
  const names = [`${object.getText().split(".").at(-1)}.${member}_static`, ...owners.map((o) => `${o}.${member}`)];
  return owners.includes("Window") || object.getText() === "globalThis" ? [member, ...names] : names;
}

/** Returns the names under which MDN may list what an identifier refers to. */
function apiNames(node) {
  const { parent, text } = node;
  if (ts.isPropertyAccessExpression(parent) && parent.name === node) {
    // Browsers ignore an assignment to a property that they lack.
    const assigned = parent.parent.left === parent && parent.parent.operatorToken.kind === ts.SyntaxKind.EqualsToken;
    return assigned ? [] : memberNames(parent.expression, text);
  }
  if (ts.isBindingElement(parent) && (parent.propertyName ?? parent.name) === node) {
    return memberNames(parent.parent, text);
  }
  return isBuiltIn(checker.getSymbolAtLocation(node)) ? [text, `Window.${text}`] : [];
}

function check(file) {
  const tests = /typeof (?:\w+\.)*(\w+) [!=]=|"(\w+)" in |\.(\w+)\?\.|\/\/ compat: ([\w.]+) \S/g;
  const guarded = new Set([...file.text.matchAll(tests)].flatMap((match) => match.slice(1)));
  const visit = (node) => {
    if (ts.isPartOfTypeNode(node)) return;
    ts.forEachChild(node, visit);
    if (!ts.isIdentifier(node) || !suspects.has(node.text)) return;
    const gap = apiNames(node).find((name) => gaps.has(name));
    if (!gap) return;
    const api = gap.replace(/_static$/, "");
    if ([api, ...api.split(".")].some((name) => guarded.has(name))) return;
    const line = file.getLineAndCharacterOfPosition(node.getStart()).line + 1;
    console.error(`${relative(here, file.fileName)}:${line}: ${api} is missing in ${gaps.get(gap).join(", ")}`);
    process.exitCode = 1;
  };
  visit(file);
}

for (const file of files.filter((f) => !f.endsWith(".test.ts"))) check(program.getSourceFile(file));
if (process.exitCode) console.error('Test for the API in the same file, or add "// compat: API why it is safe".');
