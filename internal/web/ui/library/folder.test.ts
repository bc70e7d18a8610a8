import assert from "node:assert/strict";
import { test } from "node:test";
import { coverFinder, pathOf } from "./folder.ts";

const chosen = (path: string) => ({ name: path.replace(/.*\//, ""), webkitRelativePath: path });

test("a track gets the cover of its own album", () => {
  for (const [track, images, want] of [
    ["A/1.mp3", ["A/back.jpg", "A/cover.jpg"], "A/cover.jpg"],
    ["A/1.mp3", ["A/AlbumArtSmall.jpg", "A/Folder.JPG"], "A/Folder.JPG"],
    ["A/1.mp3", ["A/folder.jpg", "A/Cover.png", "A/front.jpeg"], "A/Cover.png"],
    ["A/1.mp3", ["A/._cover.jpg", "A/cover.txt", "A/discover.jpg"], undefined],
    ["M/A/1.mp3", ["M/cover.jpg", "M/B/cover.jpg"], undefined],
    ["A/CD 2/1.mp3", ["A/cover.webp"], "A/cover.webp"],
    ["A/Disc1/1.mp3", ["A/cover.jpg", "A/Disc1/front.jpg"], "A/Disc1/front.jpg"],
    ["1.mp3", ["cover.jpg"], "cover.jpg"],
  ] as const) {
    const cover = coverFinder([track, ...images].map(chosen))(chosen(track));
    assert.equal(cover && pathOf(cover), want, images.join());
  }
});
