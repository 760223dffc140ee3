// SPDX-License-Identifier: Apache-2.0
import { Empty, Head } from "../parts/basics";

export function Missing({ what }: { what: string }) {
  return (
    <>
      <Head title="Not found" />
      <div class="card">
        <Empty>
          There is no {what}. <a href="#/">Go to the overview</a>
        </Empty>
      </div>
    </>
  );
}
