using Coordination.Simulation;

return SeedRunner.Begin(args);
