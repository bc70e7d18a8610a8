import { call, path, query } from "./call.ts";

export type SettingValue = string | number | boolean;
/** Translations by language code. */
export type Translated = Record<string, string>;

export interface PluginSetting {
  key: string;
  type: "text" | "number" | "boolean" | "color";
  label?: Translated;
  value: SettingValue;
}

export interface InstalledPlugin {
  name: string;
  version: string;
  kind: "module" | "theme";
  title?: Translated;
  description?: Translated;
  enabled: boolean;
  url: string;
  settings: PluginSetting[];
}

export interface VideoPlugin {
  name: string;
  url: string;
  settings: Record<string, SettingValue>;
  data: unknown;
}

export const maxArchiveSize = 4 * 1024 * 1024;

export async function listPlugins(): Promise<InstalledPlugin[]> {
  return (await call<{ plugins: InstalledPlugin[] }>("GET", "/api/v1/shoal/plugins")).plugins;
}

export function installPlugin(archive: Blob): Promise<InstalledPlugin> {
  const body = archive.slice(0, archive.size, "application/octet-stream");
  return call("POST", "/api/v1/shoal/plugins", { body, patience: 120_000 });
}

export function enablePlugin(name: string, enabled: boolean): Promise<void> {
  return call("PUT", path`/api/v1/shoal/plugins/${name}`, { json: { enabled } });
}

export function removePlugin(name: string): Promise<void> {
  return call("DELETE", path`/api/v1/shoal/plugins/${name}`);
}

export function getVideoPlugins(uuid: string, token?: string): Promise<{ canEdit: boolean; plugins: VideoPlugin[] }> {
  return call("GET", path`/api/v1/shoal/videos/${uuid}/plugins` + query({ videoFileToken: token }));
}

export function putPluginData(uuid: string, name: string, data: unknown): Promise<void> {
  return call("PUT", path`/api/v1/shoal/videos/${uuid}/plugins/${name}`, { json: data });
}
