using Coordination.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes;

/// <summary>Lets this library log while it loads the configuration, without creating the application's loggers.</summary>
internal sealed class StartupLoggers(IServiceProvider services) : IStartupServices, ILoggerFactory
{
    private readonly Lock _gate = new();
    private Action? _attach;
    private volatile bool _isDeferring;
    private ILoggerFactory? _target;

    private ILoggerFactory Target => _target ??= services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance;

    public void Defer() => _isDeferring = true;

    /// <summary>Creates the application's loggers, and writes the buffered entries to them.</summary>
    public void Attach()
    {
        _ = Target;
        lock (_gate)
            _isDeferring = false;
        Interlocked.Exchange(ref _attach, null)?.Invoke();
    }

    public void TryAttach()
    {
        try
        {
            Attach();
        }
        catch (Exception)
        {
            // The loggers may need the configuration that failed to load, and must not hide that failure.
        }
    }

    public object? GetService(Type serviceType) => _isDeferring && serviceType == typeof(ILoggerFactory) ? this : services.GetService(serviceType);

    public ILogger CreateLogger(string categoryName)
    {
        lock (_gate)
        {
            if (_isDeferring)
            {
                var logger = new DeferredLogger(capacity: 1000);
                _attach += () => logger.Attach(Target.CreateLogger(categoryName));
                return logger;
            }
        }

        return Target.CreateLogger(categoryName);
    }

    public void AddProvider(ILoggerProvider provider) => Target.AddProvider(provider);

    public void Dispose()
    {
        // The container owns the application's factory.
    }
}
