// Installs, configures and removes plugins and themes.

import { Failure, ignoreFailure, path } from "../../api/call.ts";
import {
  enablePlugin,
  type InstalledPlugin,
  installPlugin,
  listPlugins,
  maxArchiveSize,
  type PluginSetting,
  removePlugin,
  type SettingValue,
  type Translated,
} from "../../api/plugins.ts";
import { store } from "../../api/revision.ts";
import { button, outcome, words } from "../../buttons.ts";
import { confirmed } from "../../confirm.ts";
import { el, find, refill } from "../../dom.ts";
import { SharedForm } from "../../edit/shared-form.ts";
import { reportOutage } from "../../failure-notice.ts";
import { field, Mistake, onSubmit, showFilled } from "../../form.ts";
import { language, say } from "../../i18n.ts";
import { type Kept, keyed } from "../../keyed.ts";
import { filePicker } from "../../parts/file-picker.ts";
import { Sandbox } from "../sandbox.ts";
import { fieldRow } from "./fields.ts";

const show = keyed<InstalledPlugin>(find("#plugins"), (p) => `${p.name} ${language()}`, card);

async function refresh(): Promise<void> {
  const plugins = await listPlugins();
  show(plugins);
  find("#bundled").hidden = plugins.some((p) => p.name === "annotations");
}

function translate(text: Translated = {}): string | undefined {
  const { en } = text;
  return text[language()] || en || Object.values(text)[0];
}

function card({ name }: InstalledPlugin): Kept<InstalledPlugin> {
  let plugin: InstalledPlugin;
  let checked = "";
  const heading = el("h2");
  const facts = el("p", { class: "facts" });
  const description = el("p", { class: "hint" });
  const problem = el("p", { class: "outcome bad plugin-problem", role: "status" });
  const settings = el("div");
  const result = outcome();
  const toggle = button("plugins.disable", "toggle", result, async () => {
    await enablePlugin(name, !plugin.enabled);
    await refresh();
  });
  const remove = button("plugins.remove", "danger", result, async () => {
    const args = { name: heading.textContent ?? name };
    if (!(await confirmed({ title: "plugins.remove.title", text: "plugins.remove.text", args, yes: "plugins.remove" })))
      return;
    await removePlugin(name);
    await refresh();
    find("#plugins-heading").focus();
  });
  const actions = el("div", { class: "form-actions" }, toggle, remove, result);
  const node = el("section", { class: "sheet extension", "data-plugin": name });
  node.append(heading, facts, description, problem, actions, settings);

  const update = (p: InstalledPlugin) => {
    plugin = p;
    heading.textContent = translate(p.title) ?? name;
    description.textContent = translate(p.description) ?? "";
    facts.replaceChildren(
      words("span", p.enabled ? "plugins.enabled" : "plugins.disabled", undefined, p.enabled ? "badge good" : "badge"),
      words("span", `plugins.kind.${p.kind}`),
      el("span", {}, `${name} ${p.version}`),
    );
    say(toggle, p.enabled ? "plugins.disable" : "plugins.enable");
    const layout = p.settings.map(({ key, type, label }) => [key, type, label]);
    refill(settings, [p.version, layout], () => (p.settings.length > 0 ? [settingsForm(p)] : []));
    if (p.kind === "module" && p.enabled && p.url !== checked) {
      checked = p.url;
      checkModule(p.url, problem);
    }
  };
  return { node, update };
}

/** Loads a module in its sandbox without calling it, so that a syntax error shows here at once. */
function checkModule(url: string, problem: HTMLElement): void {
  problem.textContent = "";
  const sandbox: Sandbox = new Sandbox({
    parent: document.body,
    url,
    onMessage: ({ type }) => type === "loaded" && sandbox.stop(),
    onFailure: (cause) => problem.replaceChildren(cause),
  });
}

function settingInput({ key, type, value }: PluginSetting): HTMLInputElement {
  const attributes = {
    boolean: { type: "checkbox", checked: value === true },
    number: { type: "number", step: "any", required: true, value: String(value) },
    color: { type: "color", value: String(value) },
    text: { maxlength: "500", value: String(value) },
  }[type];
  return el("input", { "data-key": key, "data-field": key, ...attributes });
}

function settingValue(input: HTMLInputElement): SettingValue {
  if (input.type === "checkbox") return input.checked;
  return input.type === "number" ? input.valueAsNumber : input.value;
}

function settingsForm(plugin: InstalledPlugin): HTMLElement {
  const { name, settings } = plugin;
  const inputs = settings.map((setting) => ({ setting, input: settingInput(setting) }));
  const save = words("button", "form.save", undefined, "button");
  save.setAttribute("type", "submit");
  const rows = inputs.map(({ setting, input }) => fieldRow(translate(setting.label) ?? setting.key, input));
  const form = el("form", { class: "form" }, ...rows, el("div", { class: "form-actions" }, save));
  const details = el("details", { class: "more" }, words("summary", "plugins.settings"), form);
  const shared = new SharedForm<{ plugins: InstalledPlugin[] }, Record<string, SettingValue>>(form, {
    url: "/api/v1/shoal/plugins",
    put: (json, revision) => store(path`/api/v1/shoal/plugins/${name}/settings`, json, revision),
    pick: ({ plugins }) =>
      Object.fromEntries((plugins.find((p) => p.name === name) ?? plugin).settings.map((s) => [s.key, s.value])),
    fill: (values) => {
      for (const { setting, input } of inputs) {
        if (input.type === "checkbox") input.checked = values[setting.key] === true;
        else input.value = String(values[setting.key] ?? "");
      }
    },
    read: () => Object.fromEntries(inputs.map((i) => [i.setting.key, settingValue(i.input)])),
    body: (values) => values,
  });
  shared.startWith({ plugins: [plugin] });
  onSubmit(form, { send: () => shared.save(), done: "form.saved" });
  return details;
}

async function install(archive: Blob): Promise<void> {
  const { name } = await installPlugin(archive);
  await refresh();
  const heading = find(`[data-plugin="${name}"] h2`);
  heading.tabIndex = -1;
  heading.focus();
}

function startUpload(): void {
  const form = find<HTMLFormElement>("#install-form");
  const input = field(form, "file");
  filePicker(input);
  const detail = find("#install-detail");
  form.addEventListener("input", () => detail.toggleAttribute("hidden", true));
  onSubmit(form, {
    send: async () => {
      detail.hidden = true;
      const file = input.files?.[0];
      if (!file) throw new Mistake(input, "form.missing");
      if (file.size > maxArchiveSize) throw new Mistake(input, "plugins.file.large");
      await install(file);
      form.reset();
    },
    done: "plugins.installed",
    // Translations give the kind of error. The server's English text adds the file, field or line.
    explain: (failure) => {
      detail.textContent = failure.detail;
      detail.hidden = language() === "en" || !failure.code.startsWith("plugin_");
      return undefined;
    },
  });
}

export function startPlugins(): void {
  const result = outcome();
  const installBundled = button("plugins.install", "", result, async () => {
    const response = await fetch("/plugins/annotations.zip").catch(ignoreFailure);
    if (!response?.ok) throw new Failure(response?.status ?? 0, "", "", 0);
    await install(await response.blob());
  });
  find("#bundled .form-actions").append(installBundled, result);
  startUpload();
  document.addEventListener("shoal:language", () => void refresh().catch(reportOutage));
  void showFilled(find("#plugin-section"), refresh);
}
