import assert from "node:assert/strict";
import { test } from "node:test";
import { audioExtensions, filesOfKind, pathOf, playlistName } from "./folder.ts";
import { Folder, maxEntries } from "./m3u.ts";

const files = ["Music/A/01.mp3", "Music/B/01.mp3", "Music/A/Cafe\u0301 100%.mp3", "Music/B/Дом.mp3", "Music/top.mp3"];
const folder = new Folder(files, (path) => path);
const utf8 = (text: string) => new TextEncoder().encode(text);
const raw = (text: string) => Uint8Array.from(text, (c) => c.charCodeAt(0));
const read = (data: Uint8Array) => folder.read("Music/Lists/x.m3u", data)?.map(({ file }) => files.indexOf(file ?? ""));
const chosen = (...paths: string[]) =>
  paths.map((path) => ({ name: path.replace(/.*\//, ""), webkitRelativePath: path }));

test("entries are found however their paths are written", () => {
  for (const [text, want] of [
    ["\ufeff#EXTM3U\r\n#EXTINF:3,One\r\n..\\B\\01.mp3\r\n\r\n ./../a/01.MP3 \r../B/01.mp3\x1a", [1, 0, 1]],
    ['"D:\\Old\\B\\01.mp3"\n/home/radio/top.mp3\nCafé 100%.mp3', [1, 4, 2]],
    ["file:///C:/Music/A/Caf%C3%A9%20100%25.mp3", [2]],
    ["01.mp3\nC/Дом.mp3\nhttp://radio.example/top.mp3", [-1, -1, -1]],
  ] as const) {
    assert.deepEqual(read(utf8(text)), want, text);
  }
});

test("the files' names decide the character set", () => {
  assert.deepEqual(read(raw("A\\Caf\xe9 100%.mp3")), [2]);
  assert.deepEqual(read(raw("B\\\xc4\xee\xec.mp3\nlost.mp3")), [3, -1]);
  assert.deepEqual(read(raw("#cut \xc3\nCaf\xc3\xa9 100%.mp3")), [2]);
  assert.deepEqual(read(raw(`\xff\xfe${[..."top.mp3"].join("\0")}\0`)), [4]);
});

test("a playlist past the limit is refused", () => {
  assert.equal(read(utf8("a\n".repeat(maxEntries)))?.length, maxEntries);
  assert.equal(read(utf8("a\n".repeat(maxEntries + 1))), undefined);
});

test("random lines do not affect the entries around them", () => {
  const pieces = ["..", "/", "\\", "%", "%C3", "\xff", "\x81", "\0", '"', "\r", "#", "A", "01.mp3", " ", "file:"];
  let seed = 1;
  const piece = () => {
    seed = (seed * 48271) % 0x7fffffff;
    return pieces[seed % pieces.length];
  };
  for (let i = 0; i < 500; i++) {
    const noise = Array.from({ length: 20 }, piece).join("");
    const found = read(raw(`top.mp3\n${noise}\nB/01.mp3`)) ?? [];
    assert.deepEqual([found[0], found.pop()], [4, 1], JSON.stringify(noise));
  }
});

test("hidden folders are skipped, unless one was chosen", () => {
  const all = chosen(".m/.AppleDouble/a.mp3", ".m/A/@eaDir/a.mp3", ".m/._a.mp3", ".m/...And More/a.mp3", ".m/a.jpg");
  assert.deepEqual(filesOfKind(all, audioExtensions).map(pathOf), [".m/...And More/a.mp3"]);
});

test("playlists in different folders get different names", () => {
  const all = chosen("M/A/list.m3u", "M/B/list.m3u", "M/Morning.m3u", "M/Morning.M3U8");
  assert.deepEqual(
    all.map((file) => playlistName(file, all)),
    ["A - list", "B - list", "Morning", "Morning"],
  );
});
