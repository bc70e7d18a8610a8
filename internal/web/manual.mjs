// Renders the manual in docs, for /help (build.mjs) and for a static site (manual-site.mjs).
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import Slugger from "github-slugger";
import { Marked, Renderer } from "marked";

const docs = new URL("../../docs/", import.meta.url);
const contentsFile = "README.md";

/** Returns a page's name: "design-cluster" for design/cluster.md. */
const pageName = (file) => (file === contentsFile ? "index" : file.replace(/\.md$/, "").replaceAll("/", "-"));

const plainText = (tokens) => tokens.map((token) => (token.tokens ? plainText(token.tokens) : token.text)).join("");

/** Describes a file for writeArchive. Its path changes with its content. */
function asset(source, content) {
  const { name, ext } = posix.parse(source);
  const hash = createHash("sha256").update(content).digest("hex").slice(0, 8).toUpperCase();
  return { path: `assets/${name}-${hash}${ext}`, content, id: `docs/${source}`, gzip: ext === ".png" };
}

/** Gives each cell its column's heading, which a phone shows beside it. */
function labelCells(table, header) {
  const labels = header.map((cell) => plainText(cell.tokens).replaceAll('"', "&quot;"));
  let cell = 0;
  return table.replace(/<td\b/g, () => `<td data-label="${labels[cell++ % labels.length]}"`);
}

/** Returns a page's title, URL and HTML, and adds its images and topics to the manual. */
function renderPage(file, { files, images, topics, pageURL, root }) {
  const slugger = new Slugger();
  const resolve = (href) => posix.join(posix.dirname(file), href);
  const url = pageURL(pageName(file));
  let title;
  let sectionURL = url;

  const renderer = {
    heading({ tokens, depth }) {
      const id = slugger.slug(plainText(tokens));
      title ??= plainText(tokens);
      sectionURL = depth === 1 ? url : `${url}#${id}`;
      return `<h${depth} id="${id}">${this.parser.parseInline(tokens)}</h${depth}>\n`;
    },
    link({ href, tokens }) {
      if (/^(#|https?:)/.test(href)) return false;
      const [target, fragment] = href.split("#");
      const text = this.parser.parseInline(tokens);
      // Source files are not part of the manual.
      if (!files.includes(resolve(target))) return text;
      return `<a href="${pageURL(pageName(resolve(target)))}${fragment ? `#${fragment}` : ""}">${text}</a>`;
    },
    html({ text }) {
      const declared = text.match(/^<!-- help: (.*?) -->/s)?.[1];
      if (!declared) return false;
      for (const topic of declared.split(/\s+/)) {
        if (topics[topic]) throw new Error(`docs/${file}: ${topic} already belongs to ${topics[topic]}`);
        topics[topic] = sectionURL;
      }
      return "";
    },
    table(token) {
      let table = Renderer.prototype.table.call(this, token);
      let classes = "manual-table";
      if (token.header.length > 2) {
        table = labelCells(table, token.header);
        classes += " many-columns";
      }
      // The keyboard can scroll a table that is wider than the screen.
      return `<div class="${classes}" tabindex="0">${table}</div>\n`;
    },
  };

  function addImage(href) {
    const image = asset(resolve(href), readFileSync(new URL(resolve(href), docs)));
    images.set(image.path, image);
    return root + image.path;
  }

  const html = new Marked({ renderer })
    .parse(readFileSync(new URL(file, docs), "utf8"))
    .replace(/(?<=<img src=")[^"]+/g, addImage);
  return { title, url, html };
}

/**
 * Renders every page. pageURL returns the URL for a page's name, and root precedes the paths of assets.
 * The result's index is the JSON file that manual.go and ui/manual/search.ts read.
 */
export function renderManual(pageURL, root) {
  const files = readdirSync(docs, { recursive: true }).filter((file) => file.endsWith(".md"));
  const manual = { files, images: new Map(), topics: {}, pageURL, root };
  const pages = Object.fromEntries(files.sort().map((file) => [pageName(file), renderPage(file, manual)]));
  const navigation = pages.index.html
    .slice(pages.index.html.indexOf("<h2"))
    .replace(/<h2 [^>]*>(.*?)<\/h2>/g, "<p>$1</p>")
    .replace(/(?<=<\/a>).*?(?=<\/li>)/gs, "");
  const index = asset("manual.json", Buffer.from(JSON.stringify({ pages, topics: manual.topics })));
  return { pages, navigation, index, assets: [index, ...manual.images.values()] };
}

/** Puts the navigation and the search index's URL into a page that includes ui/html/manual.html. */
export function fillManual(html, { navigation, index }, root) {
  return html.replace("<!-- contents -->", () => navigation).replace("{{manual}}", root + index.path);
}
