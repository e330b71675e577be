/** Starts consumers one after another. Each is stopped a little later than the last, unless Kafka has refused it before. */
const { ErrorHandlingService, SettingsError } = require("../../clients/node");

const kafka = JSON.parse(process.argv[2]);
const count = Number(process.argv[3]);

async function main() {
  for (let number = 0; number < count; number++) {
    const service = new ErrorHandlingService(kafka, { plain: true, enableDLQ: false });
    setTimeout(() => service.stop(), number);
    try {
      await service.consume("readings", `group-${number}`, () => undefined);
    } catch (error) {
      if (!(error instanceof SettingsError)) throw error;
    }
    console.log("ended");
  }
}

main();
