// SPDX-License-Identifier: Apache-2.0
// <orlop-sheet> is a <style> for xterm (tools/bundle.mjs): the page's policy refuses styles as markup, not as objects.
class Sheet extends HTMLElement {
  private readonly sheet = new CSSStyleSheet();

  override set textContent(text: string) {
    this.sheet.replaceSync(text);
  }

  connectedCallback() {
    document.adoptedStyleSheets = [...document.adoptedStyleSheets, this.sheet];
  }

  disconnectedCallback() {
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => sheet !== this.sheet);
  }
}

customElements.define("orlop-sheet", Sheet);
