IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);
IResourceBuilder<CoordinationResource> zk = builder.AddCoordination("zk");

// The services reference only zk. They find each other through their registrations, not through addresses from the AppHost.
AddService<Projects.Stock>("stock").WithHttpHealthCheck("/health").WithReplicas(2);
AddService<Projects.Orders>("orders").WithHttpEndpoint().WithHttpHealthCheck("/health").WithReplicas(2);
AddService<Projects.Gateway>("gateway").WithHttpEndpoint(port: 5210).WithHttpHealthCheck("/health");

await builder.Build().RunAsync();

// A service that listens only on localhost is not registered unless its environment is Development.
IResourceBuilder<ProjectResource> AddService<TProject>(string name)
    where TProject : IProjectMetadata, new() =>
    builder.AddProject<TProject>(name).WithEnvironment("ASPNETCORE_ENVIRONMENT", "Development").WithReference(zk).WaitFor(zk);
