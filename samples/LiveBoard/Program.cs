using LiveBoard;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
builder.Logging.AddFilter("Microsoft", LogLevel.Warning);

// The code to copy is in the Application folder. The tour runs three instances of it. Any argument runs a single instance instead, and so
// does an environment variable that chooses the servers or their data.
string[] serverSettings = ["connect", "ensemble", "data"];
if (args.Length > 0 || serverSettings.Any(name => builder.Configuration[name] is not null))
    return await SingleInstance.RunAsync(builder);
return await TourHost.RunAsync(builder);
