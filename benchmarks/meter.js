/** Counts records, some for warming up before those that are measured. */
function meter(skip, records, done) {
  let number = 0;
  let began;
  return () => {
    if (number === skip) began = [performance.now(), process.cpuUsage()];
    if (number === skip + records - 1) {
      const { user, system } = process.cpuUsage(began[1]);
      const seconds = (performance.now() - began[0]) / 1000;
      console.log(JSON.stringify({ rate: (records - 1) / seconds, busy: (user + system) / (records - 1) }));
      done();
    }
    number++;
  };
}

module.exports = { meter };
