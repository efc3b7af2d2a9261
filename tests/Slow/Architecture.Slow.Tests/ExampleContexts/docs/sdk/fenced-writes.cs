global using System.ComponentModel.DataAnnotations;
global using Microsoft.EntityFrameworkCore;
