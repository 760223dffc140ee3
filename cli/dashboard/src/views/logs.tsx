// SPDX-License-Identifier: Apache-2.0
// The logs of all apps.
import { cluster } from "../model/cluster";
import { Head } from "../parts/basics";
import { Logs } from "../parts/logs";

export function AllLogs() {
  return (
    <>
      <Head title="Logs" note="of all apps" />
      <Logs app="" of="" containers={Math.max(cluster.get()?.containers.length ?? 0, 50)} />
    </>
  );
}
